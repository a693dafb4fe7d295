using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Services;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Attempts;

/// <summary>
/// Holds this process's attempts at calls. It keeps a logged one until its end is stored, whatever becomes of the replica that began it. Used on
/// the loop. See docs/design/attempts.md.
/// </summary>
internal sealed class AttemptRunner : ITimerTarget
{
    private static readonly TimeSpan LongestHeartbeatPeriod = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ulong, OpenAttempt> _open = [];
    private readonly NodeCore _node;
    private readonly EntityClient _client;
    private readonly AttemptReporter _reporter;
    private readonly LoopQueue<Action> _posted;
    private ulong _lastId;
    private bool _hasTimer;

    public AttemptRunner(NodeCore node, EntityClient client)
    {
        _node = node;
        _client = client;
        _reporter = new AttemptReporter(node, client.Caller, OnAnswered);
        _posted = new(node.Loop, static work => work());
        Peers = new PeerProcesses(node);
    }

    public IEnumerable<Attempt> All => _open.Values.Select(open => open.Attempt);

    public int Count => _open.Count;

    public PeerProcesses Peers { get; }

    /// <summary>The destinations to which this node's policies allow one attempt.</summary>
    public QueueNames AtMostOnce => field ??= new() { Names = { _node.Destinations.Where(name => _node.Policies.Of(name).MostAttempts == 1) } };

    /// <inheritdoc cref="ShardView.NewRecord"/>
    public LoggedAttempt NewRecord(GroupId group, LeaderEpoch epoch) => new()
    {
        Id = ++_lastId,
        Node = _node.Id.Value,
        Incarnation = _node.Local.Run.Value,
        MaxSilenceMs = (uint)_client.Caller.AllowBreakpoints(_node.Options.Effects.MaxSilence).TotalMilliseconds,
        Group = group.Value,
        LeaderEpoch = epoch.Value,
    };

    /// <summary><see cref="Finish"/> or <see cref="Withdraw"/> must follow.</summary>
    public void Add(Attempt attempt, Scheduler scheduler)
    {
        _open.Add(attempt.Record!.Id, new OpenAttempt(attempt, scheduler));
        byte[] lane = OwedKeys.Lane(attempt.Item.Call.Key.Span, attempt.Item);
        Func<ByteString, Task> save = checkpoint => SaveCheckpointAsync(attempt, checkpoint);
        attempt.Call = new RunningCall(_client, attempt.Item, lane, save, fault =>
            _posted.Add(() => _node.Failures.Report($"Cancelling a call to '{attempt.Item.Queue}'", fault.GetType().Name, fault.Message, fault)));
    }

    /// <summary>The start is committed. Returns false if that took so long that a later leader may be about to give the attempt up.</summary>
    public bool TryBegin(Attempt attempt)
    {
        if (Find(attempt.Record!) is not { Result: null } open || open.IsCutOff(_node.Loop.Now))
        {
            return false;
        }

        open.SendsHeartbeats = true;
        SetTimer();
        return true;
    }

    /// <summary>Takes back a start that may be logged. Nobody was called, so the attempt does not count.</summary>
    public void Withdraw(Attempt attempt) => End(attempt, AttemptResult.Postponed() with { GoesOnAtOnce = true });

    /// <summary>The deliverer has returned. A success is reported even if its attempt was given up, because it may save the next one.</summary>
    public void Finish(Attempt attempt, Scheduler scheduler, AttemptResult result)
    {
        if (attempt.IsLogged && result.Outcome == DeliveryOutcome.Delivered && Find(attempt.Record!) is not { Result: null })
        {
            ReportLateSuccess(attempt, "after it was given up, so its result is dropped if the call has ended meanwhile");
            Find(attempt.Record!)?.CancelCheckpoints();
            _open[attempt.Record!.Id] = new OpenAttempt(attempt, scheduler) { WasGivenUp = true };
        }

        End(attempt, result);
    }

    /// <inheritdoc cref="ShardView.Interrupt"/>
    public void Interrupt(LoggedAttempt attempt) => Find(attempt)?.Attempt.Call!.Cancel();

    /// <summary>Another leader will repeat these attempts. Their results are of no use, and no later cancellation would reach them.</summary>
    public void InterruptUnlogged(GroupId group, Func<Attempt, bool> isOrphan)
    {
        foreach (Attempt attempt in All.Where(each => !each.IsLogged && each.Record!.Group == group.Value && isOrphan(each)))
        {
            attempt.Call!.Cancel();
        }
    }

    public void AbortAll(string reason)
    {
        foreach (Attempt attempt in All)
        {
            attempt.Call!.Abort(reason);
        }
    }

    /// <summary>Waits no longer for the deliverers that still run, so that no leader has to wait for their silence.</summary>
    public void AbandonAll(string reason)
    {
        foreach (OpenAttempt open in _open.Values.Where(each => each.SendsHeartbeats || !each.Attempt.IsLogged).ToArray())
        {
            End(open.Attempt, AttemptResult.Lost(open.Attempt, reason));
        }
    }

    /// <inheritdoc cref="ShardView.PresenceOf"/>
    public Presence PresenceOf(LoggedAttempt attempt, MonotonicTime silentSince)
    {
        if (Find(attempt) is not null)
        {
            return Presence.Here;
        }

        return Peers.HasRestarted(new NodeId(attempt.Node), attempt.Incarnation, silentSince) ? Presence.Gone : Presence.Unknown;
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        _hasTimer = false;
        foreach (OpenAttempt open in _open.Values.Where(each => each.SendsHeartbeats))
        {
            if (open.IsCutOff(_node.Loop.Now))
            {
                open.Attempt.Call!.Abort("The attempt was cancelled, because its node could not reach the shard (effects.max-silence).");
                open.CancelCheckpoints();
            }

            _reporter.Report(open);
            SetTimer();
        }
    }

    private OpenAttempt? Find(LoggedAttempt attempt) => attempt.Incarnation == _node.Local.Run.Value ? _open.GetValueOrDefault(attempt.Id) : null;

    private void End(Attempt attempt, AttemptResult result)
    {
        if (Find(attempt.Record!) is not { Result: null } open)
        {
            return;
        }

        if (attempt.IsLogged)
        {
            open.End(result, _node.Clock.WallTime);
            _reporter.Report(open);
        }
        else
        {
            Close(open);
        }
    }

    private void SetTimer()
    {
        if (!_hasTimer)
        {
            _hasTimer = true;
            TimeSpan period = _node.Options.Effects.MaxSilence / 10;
            _node.Loop.SetTimer(_node.Loop.Now + (period < LongestHeartbeatPeriod ? period : LongestHeartbeatPeriod), this, tag: 0);
        }
    }

    /// <summary>Callable from any thread.</summary>
    private Task SaveCheckpointAsync(Attempt attempt, ByteString checkpoint)
    {
        if (checkpoint.Length > _reporter.RoomBeside(attempt.ToSettlement(SettlementKind.Checkpoint)))
        {
            throw new EntityException(EntityFailure.TooLarge, "The checkpoint does not fit into limits.max-command-bytes.");
        }

        var saved = new TaskCompletionSource();
        _posted.Add(() =>
        {
            if (Find(attempt.Record!) is { Result: null } open)
            {
                open.AddCheckpoint(checkpoint, saved);
                _reporter.Report(open);
            }
            else
            {
                attempt.Call!.Post(saved.SetCanceled);
            }
        });
        return saved.Task;
    }

    private void OnAnswered(OpenAttempt open, Settlement report, AttemptStatus status, MonotonicTime sentAt)
    {
        if (Find(report.Attempt) != open)
        {
            return;
        }

        if (status == AttemptStatus.Elsewhere)
        {
            _reporter.ReportAfterPause(open);
            return;
        }

        if (status == AttemptStatus.Over)
        {
            if (open.Result is null)
            {
                open.Attempt.Call!.Abort("The attempt was cancelled, because its shard has given it up.");
            }
            else if (open is { HasSucceeded: true, WasGivenUp: false } && open.MayBeLost(_node.Loop.Now))
            {
                ReportLateSuccess(open.Attempt, "but was silent for effects.max-silence, so its result may be dropped");
            }

            Close(open);
            return;
        }

        open.ConfirmedAt = sentAt;
        open.ConfirmCheckpoints(report.CheckpointNumber);
        if (status == AttemptStatus.Cancelled)
        {
            open.Attempt.Call!.Cancel();
        }

        if (open.HasNews)
        {
            _reporter.Report(open);
        }
    }

    private void ReportLateSuccess(Attempt attempt, string fate)
    {
        string detail = DeadLetters.Describe(attempt.Item, $"Attempt {attempt.Record!.Number} has succeeded {fate}.");
        _node.Failures.Report($"Delivery to '{attempt.Item.Queue}'", "late success", $"{EffectIds.Decode(attempt.Item.Id)} {detail}", fault: null);
    }

    private void Close(OpenAttempt open)
    {
        _open.Remove(open.Attempt.Record!.Id);
        open.CancelCheckpoints();
    }
}
