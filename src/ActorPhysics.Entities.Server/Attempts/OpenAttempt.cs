using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Attempts;

/// <summary>An attempt of this process, with what it has yet to tell its shard. Used on the loop.</summary>
/// <param name="scheduler">The one that began it.</param>
internal sealed class OpenAttempt(Attempt attempt, Scheduler scheduler)
{
    private readonly Queue<(uint Number, TaskCompletionSource Saved)> _savers = new();
    private ByteString _checkpoint = ByteString.Empty;
    private uint _checkpoints;

    public Attempt Attempt => attempt;

    /// <summary>Whether it is a logged attempt whose deliverer was started and has not returned.</summary>
    public bool SendsHeartbeats { get; set; }

    /// <summary>Invariant: every leader counts its silence from this time or a later one.</summary>
    public MonotonicTime ConfirmedAt { get; set; } = attempt.Began;

    /// <summary>Whether a report is queued or under way. There is one at a time.</summary>
    public bool IsReporting { get; set; }

    /// <summary>Null until it has ended.</summary>
    public Settlement? Result { get; private set; }

    public bool HasSucceeded { get; private set; }

    /// <summary>Whether it was opened again, only to report a late success.</summary>
    public bool WasGivenUp { get; init; }

    public bool HasNews => Result is not null || _savers.Count > 0;

    /// <summary>The last third of the silence is for the deliverer to stop, before a leader may begin another attempt.</summary>
    public bool IsCutOff(MonotonicTime now) => now.Since(ConfirmedAt).TotalMilliseconds >= attempt.Record!.MaxSilenceMs * 2.0 / 3;

    public bool MayBeLost(MonotonicTime now) => now.Since(ConfirmedAt).TotalMilliseconds >= attempt.Record!.MaxSilenceMs;

    public void End(AttemptResult result, LogTime time)
    {
        SendsHeartbeats = false;
        HasSucceeded = result.Outcome == DeliveryOutcome.Delivered;
        Result = scheduler.Complete(attempt, result, time);
    }

    public void AddCheckpoint(ByteString checkpoint, TaskCompletionSource saved)
    {
        _checkpoint = checkpoint;
        _savers.Enqueue((++_checkpoints, saved));
    }

    public Settlement NextReport()
    {
        if (_savers.Count == 0)
        {
            return Result ?? attempt.ToSettlement(SettlementKind.Heartbeat);
        }

        Settlement report = attempt.ToSettlement(SettlementKind.Checkpoint);
        report.Checkpoint = _checkpoint;
        report.CheckpointNumber = _checkpoints;
        return report;
    }

    public void ConfirmCheckpoints(uint through)
    {
        while (_savers.Count > 0 && _savers.Peek().Number <= through)
        {
            attempt.Call!.Post(_savers.Dequeue().Saved.SetResult);
        }
    }

    public void CancelCheckpoints()
    {
        while (_savers.Count > 0)
        {
            attempt.Call!.Post(_savers.Dequeue().Saved.SetCanceled);
        }
    }
}
