using System.Collections.Immutable;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Core.Outbox;

/// <summary>The numbers and the bytes of an outbox's pending effects, by queue. Immutable.</summary>
internal readonly record struct QueueIndex(ImmutableSortedDictionary<string, (ImmutableSortedSet<ulong> Numbers, long Bytes)> Rows)
{
    public static QueueIndex Empty { get; } =
        new(ImmutableSortedDictionary.Create<string, (ImmutableSortedSet<ulong> Numbers, long Bytes)>(StringComparer.Ordinal));

    public QueueIndex With(OwedEffect owed)
    {
        string queue = OwedQueues.Of(owed.Effect);
        (ImmutableSortedSet<ulong> numbers, long bytes) = Rows.GetValueOrDefault(queue, ([], 0));
        return new QueueIndex(Rows.SetItem(queue, (numbers.Add(owed.Number), bytes + owed.Effect.CostBytes)));
    }

    public QueueIndex Without(OwedEffect owed)
    {
        string queue = OwedQueues.Of(owed.Effect);
        (ImmutableSortedSet<ulong> numbers, long bytes) = Rows[queue];
        return new QueueIndex(
            numbers.Count == 1 ? Rows.Remove(queue) : Rows.SetItem(queue, (numbers.Remove(owed.Number), bytes - owed.Effect.CostBytes)));
    }

    public IEnumerable<QueueStatus> Read(ImmutableSortedDictionary<ulong, OwedEffect> pending) =>
        Rows.Select(row => new QueueStatus(row.Key, row.Value.Numbers.Count, Dead: 0, pending[row.Value.Numbers.Min].Effect.EmittedAt));
}
