using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Outbox;

/// <summary>
/// Decides when one queue of one group may begin an attempt: within its concurrency, within its rate, and slowly while every attempt fails.
/// </summary>
internal sealed class Throttle(string queue, DestinationPolicies policies)
{
    /// <summary>After so many failures in a row the destination counts as down, until an attempt succeeds.</summary>
    public const int FailuresOfOutage = 256;

    private static readonly TimeSpan LongestPauseInOutage = TimeSpan.FromMilliseconds(50);

    // Otherwise all groups would begin at once after a pause.
    private static readonly TimeSpan ReservationLife = TimeSpan.FromSeconds(1);

    private MonotonicTime? _reserved;
    private MonotonicTime _lastBegun;
    private int _failuresInARow;

    public OutboxPolicy Policy { get; } = policies.Of(queue);

    public int InFlight { get; private set; }

    /// <summary>Call it only while an item is ready, because it reserves a part of the rate.</summary>
    /// <returns><see cref="MonotonicTime.Never"/> if an attempt must end first.</returns>
    public MonotonicTime NextStart(MonotonicTime now)
    {
        if (InFlight >= Policy.MostInFlight)
        {
            return MonotonicTime.Never;
        }

        TimeSpan pause = Policy.MaxBackoff < LongestPauseInOutage ? Policy.MaxBackoff : LongestPauseInOutage;
        if (_failuresInARow >= FailuresOfOutage && now < _lastBegun + pause)
        {
            return _lastBegun + pause;
        }

        if (_reserved is not { } start || start + ReservationLife < now)
        {
            _reserved = policies.Reserve(queue, now);
        }

        return _reserved.Value;
    }

    public void Begin(MonotonicTime now)
    {
        _reserved = null;
        _lastBegun = now;
        InFlight++;
    }

    public void End(DeliveryOutcome outcome)
    {
        Release();
        Note(outcome);
    }

    /// <summary>Frees a slot without an outcome, for an attempt that the caller counts from now on.</summary>
    public void Release() => InFlight--;

    public void Note(DeliveryOutcome outcome)
    {
        bool isSignOfOutage = outcome == DeliveryOutcome.Failed && !OwedQueues.IsOfEntities(queue);
        _failuresInARow = isSignOfOutage ? Math.Min(_failuresInARow + 1, FailuresOfOutage) : 0;
    }
}
