using System.Collections.Concurrent;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Server;

/// <summary>The types whose handlers lately had to wait, because they multiply messages. Thread-safe.</summary>
internal sealed class Storms
{
    // The usual pause grows to ten seconds, with which a large fan-out in a cycle would all but stop.
    private const uint PauseMs = 100;

    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<string, MonotonicTime> _heldAt = new(StringComparer.Ordinal);

    /// <summary>Returns the reply to a message that has found no room. That of a storm comes again soon.</summary>
    public CallReply Review(Batch batch, CallReply postponed, MonotonicTime now)
    {
        if (batch.Type is { } type && postponed.Reason.Contains(OwedQueues.Messages, StringComparison.Ordinal)
            && Backpressure.Multiplies(batch.Commit))
        {
            _heldAt[type.Name] = now;
            postponed.RetryAfterMs = PauseMs;
        }

        return postponed;
    }

    public IEnumerable<NodeProblem> FindProblems(MonotonicTime now)
    {
        string[] types = [.. _heldAt.Where(each => now - each.Value < Memory).Select(each => each.Key)];
        Array.Sort(types, StringComparer.Ordinal);
        string text = $"Entities of '{string.Join("', '", types)}' have multiplied messages faster than those were "
            + "handled, and are slowed down. If that goes on, "
            + $"'actorphysics outbox pause --messages-to {string.Join(' ', types)}' stops them.";
        return types is [] ? [] : [new NodeProblem(text, BlocksReadiness: false) { OfEntities = text }];
    }
}
