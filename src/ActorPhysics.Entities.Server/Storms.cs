using System.Collections.Concurrent;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Server;

/// <summary>The types whose handlers lately had to wait, because they multiply messages. Thread-safe.</summary>
internal sealed class Storms
{
    // Longer than a message is postponed.
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<string, MonotonicTime> _heldAt = new(StringComparer.Ordinal);

    public void Note(string type, MonotonicTime now) => _heldAt[type] = now;

    public IEnumerable<NodeProblem> FindProblems(MonotonicTime now) =>
        from type in _heldAt.Where(each => now - each.Value < Memory).Select(each => each.Key)
            .Order(StringComparer.Ordinal)
        let text = $"Entities of '{type}' multiply messages faster than they are handled, and are slowed down. "
            + $"'actorphysics outbox pause --messages-to {type}' stops them."
        select new NodeProblem(text, BlocksReadiness: false) { OfEntities = text };
}
