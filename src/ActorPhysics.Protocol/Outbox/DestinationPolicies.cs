using System.Collections.Immutable;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Outbox;

/// <summary>The policy of each queue, and this node's share of each rate. All groups of a node use one instance, on the loop.</summary>
/// <param name="policyOf">By a queue's name.</param>
/// <param name="countNodes">How many nodes divide a rate between them.</param>
internal sealed class DestinationPolicies(Func<string, OutboxPolicy> policyOf, Func<int> countNodes)
{
    // Timers are coarse, so a high rate is reached only if attempts may make up for this much delay.
    private static readonly TimeSpan Burst = TimeSpan.FromMilliseconds(20);

    private readonly SortedDictionary<string, (MonotonicTime Time, double Microseconds)> _nextFree = new(StringComparer.Ordinal);

    /// <summary>The same policy for every queue, on a node that shares no rate.</summary>
    public static DestinationPolicies Uniform(OutboxPolicy policy)
    {
        ArgumentNullException.ThrowIfNull(policy);
        return new DestinationPolicies(_ => policy, static () => 1);
    }

    /// <summary>The destinations that need no release after a restore or a forced recovery.</summary>
    public ImmutableArray<string> SentAfterRewind { get; init; } = [];

    public OutboxPolicy Of(string queue) => policyOf(queue);

    /// <summary>The queues in which this node begins no attempt, given those that a group has stored.</summary>
    public PausedQueues InForce(PausedQueues stored) => stored.Releasing(SentAfterRewind);

    /// <summary>Returns the time at which the caller may begin one attempt. Callers are served in the order of their reservations.</summary>
    public MonotonicTime Reserve(string queue, MonotonicTime now)
    {
        if (policyOf(queue).RatePerSecond is not { } rate)
        {
            return now;
        }

        (MonotonicTime start, double fraction) = _nextFree.GetValueOrDefault(queue, (now, 0));
        start = start + Burst < now ? now : start;
        double microseconds = fraction + (1e6 * Math.Max(1, countNodes()) / rate);
        _nextFree[queue] = (start + TimeSpan.FromMicroseconds((long)microseconds), microseconds % 1);
        return start;
    }
}
