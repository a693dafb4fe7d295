using ActorPhysics.Core.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Wire.Outbox;

/// <summary>Lets the work go out that waits after a restore or a put-back, and all that follows it.</summary>
internal sealed record ReleaseControl(ReleaseRewinds Order) : OutboxControl
{
    /// <summary>The <see cref="OpenRewind.Id"/> of a restore or a forced recovery.</summary>
    public const ulong RestoreId = 0;

    public bool Covers(ulong rewind) => !Order.HasRewind || Order.Rewind == rewind;

    public PausedQueues ApplyTo(PausedQueues paused)
    {
        if (!Covers(RestoreId) || (Order.HasQueue && paused.Released?.Count >= SetPaused.MaxNames))
        {
            return paused;
        }

        return Order.HasQueue ? paused.Releasing([Order.Queue]) : paused.WithHoldOf(PausedQueues.None);
    }
}

/// <summary>Releases or drops single items that wait.</summary>
internal sealed record DecisionControl(DecideWaiting Order) : OutboxControl
{
    /// <summary>It decides replicated state, so it cannot change.</summary>
    public const int MaxItems = 200;
}
