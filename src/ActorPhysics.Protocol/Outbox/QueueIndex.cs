using System.Collections.Immutable;

namespace ActorPhysics.Protocol.Outbox;

/// <summary>The numbers of an outbox's pending effects, by queue. Immutable.</summary>
internal readonly record struct QueueIndex(ImmutableSortedDictionary<string, ImmutableSortedSet<ulong>> Numbers)
{
    public static QueueIndex Empty { get; } = new(ImmutableSortedDictionary.Create<string, ImmutableSortedSet<ulong>>(StringComparer.Ordinal));

    public QueueIndex With(OwedEffect owed)
    {
        string queue = Queues.Of(owed.Effect);
        return new QueueIndex(Numbers.SetItem(queue, (Numbers.GetValueOrDefault(queue) ?? []).Add(owed.Number)));
    }

    public QueueIndex Without(OwedEffect owed)
    {
        string queue = Queues.Of(owed.Effect);
        ImmutableSortedSet<ulong> rest = Numbers[queue].Remove(owed.Number);
        return new QueueIndex(rest.IsEmpty ? Numbers.Remove(queue) : Numbers.SetItem(queue, rest));
    }

    public IEnumerable<QueueStatus> Read(ImmutableSortedDictionary<ulong, OwedEffect> pending) =>
        Numbers.Select(queue => new QueueStatus(queue.Key, queue.Value.Count, Dead: 0, pending[queue.Value.Min].Effect.EmittedAt));
}
