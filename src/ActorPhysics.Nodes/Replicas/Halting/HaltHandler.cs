using System.Runtime.ExceptionServices;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Results;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;

namespace ActorPhysics.Nodes.Replicas.Halting;

/// <summary>Reports a replica's halt, gives its leadership to a healthy peer, and ends the halt when the log allows it. See docs/design/bad-commands.md.</summary>
internal sealed class HaltHandler(ReplicaActor replica, ReplicaEngine engine, ReplicaSettings settings, ReplicaHost host, IEventLoop loop)
{
    // A halted replica cannot trim its log. Growth beyond what was in flight shows that others went on, which rules a quarantine out.
    private const long MostGrowthBytes = 64L * 1024 * 1024;

    // A replica that differs may wait for several seconds of a busy log before the leader gives it a state.
    private const long MostGrowthWhileDifferingBytes = 4 * MostGrowthBytes;

    // After a snapshot that could not be read.
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(5);

    private readonly IHaltObserver? _observer = host.Observer as IHaltObserver;
    private Halt? _reported;
    private Halt? _rebuilding;
    private LogIndex? _acceptedAt;
    private (Halt? Halt, MonotonicTime At) _asked;

    /// <summary>Why the replica is halted and what to do about it; null while there is nothing for an operator to do.</summary>
    public string? Reason { get; private set; }

    /// <summary>Call at the end of each batch.</summary>
    public void Review()
    {
        if (_reported is not null && !ReferenceEquals(_reported, engine.Halt))
        {
            (_reported, Reason) = (null, null);
            _observer?.Resumed();
        }

        if (engine.Halt is not { } halt)
        {
            SaveAccepted();
            return;
        }

        QuarantineIndex quarantines = engine.ScanQuarantines();
        if (halt.Difference is { } difference)
        {
            ReviewDifference(halt, difference, quarantines);
        }
        else if (halt.Fault is not null)
        {
            Report(halt);
            if (quarantines.QuarantinedIn(halt.Entry).Contains(halt.Ordinal))
            {
                Rebuild(halt, quarantines);
            }
            else if (engine.Log.RetainedBytes - halt.RetainedBytes - MostGrowthBytes > settings.Options.MaximumUncommittedBytes)
            {
                ExceptionDispatchInfo.Throw(halt.Fault);
            }
        }
        else if (quarantines.PendingFor(halt.Entry) is not { } proposal || proposal.Order.Ordinal != halt.Ordinal)
        {
            engine.Resume(engine.State);
        }
        else if (quarantines.DecisionOf(proposal) is null)
        {
            Report(halt);
        }
    }

    public void OnMessage(LineMessage message)
    {
        if (engine.Halt is not null && engine.Role == LineRole.Leader && message is HeartbeatAnswer { IsHalted: false })
        {
            // The stepper ignores this during another transfer, and when the peer may not lead.
            engine.Step(new TransferRequested(host.Clock.Now, EffectInterpreter.Unanswered, message.Envelope.From));
        }
    }

    public void OnRebuilt(RebuiltMail rebuilt)
    {
        // A snapshot from the leader may have ended the halt first.
        engine.Dispatch();
        if (ReferenceEquals(engine.Halt, rebuilt.Halt))
        {
            engine.Resume(rebuilt.State);
        }
        else
        {
            rebuilt.State.Close();
        }
    }

    private void ReviewDifference(Halt halt, Difference difference, QuarantineIndex orders)
    {
        if (!difference.SplitsTransaction && orders.AcceptsStateOf(settings.Self, halt.Entry))
        {
            engine.Results!.OnAccepted();
            _acceptedAt = orders.LastAcceptance.At;
            if (difference.IsHalfApplied)
            {
                Rebuild(halt, orders);
            }
            else
            {
                engine.Resume(engine.State);
            }

            return;
        }

        if (orders.LastAcceptance.At >= halt.Entry && orders.LastAcceptance.At <= engine.Boundaries.Committed)
        {
            engine.Results!.OnAccepted();
        }

        Report(halt);
        MonotonicTime now = host.Clock.Now;
        if (!engine.Stepper.WantsState && (!ReferenceEquals(_asked.Halt, halt) || now.Since(_asked.At) >= AskAgainAfter))
        {
            _asked = (halt, now);
            engine.Step(new StateWanted(now));
        }

        if (engine.Log.RetainedBytes - halt.RetainedBytes - MostGrowthWhileDifferingBytes > settings.Options.MaximumUncommittedBytes)
        {
            ExceptionDispatchInfo.Throw(halt.Fault!);
        }
    }

    /// <summary>No digest guards the accepted entries, so they must not be replayed again.</summary>
    private void SaveAccepted()
    {
        if (engine.Boundaries.Applied >= _acceptedAt)
        {
            _acceptedAt = null;
            engine.Step(new SnapshotRequested(host.Clock.Now, isUrgent: true));
            engine.Dispatch();
        }
    }

    private void Rebuild(Halt halt, QuarantineIndex quarantines)
    {
        if (ReferenceEquals(_rebuilding, halt))
        {
            return;
        }

        _rebuilding = halt;
        LogPosition snapshot = engine.Log.PositionAt(engine.Boundaries.SnapshotThrough);
        var replay = new LogReplay(engine.Log, engine.Configurations, quarantines, snapshot.Index, halt.Entry.Previous, replica.Pager?.Reader);
        host.Worker.Start(new StateRebuild(replica, settings, host.Snapshots, snapshot, replay, halt), loop);
    }

    private void Report(Halt halt)
    {
        if (_reported is not null || _observer is null)
        {
            return;
        }

        string command = _observer.QuarantineCommand(halt.Entry);
        _reported = halt;
        Reason = halt switch
        {
            { Difference: { IsOverruled: true } overruled } => $"halted until it has the group's state: {overruled.Description}.",
            { Difference: { } difference } => $"halted, because {difference.Description}. It takes the state from a replica that agrees with the log, if there is one. "
                + "Otherwise roll the build back, and put the change behind a new machine version. "
                + (difference.SplitsTransaction ? "The new results cannot be accepted, because a transaction would take effect in only some of its groups."
                    : $"To keep the new results although callers may have been told the old ones, run `{_observer.AcceptCommand(difference.Entry)}`."),
            { Fault: { } fault } =>
                $"halted at entry {halt.Entry.Value}. Restart with code that handles the command or, if every replica halted here, run `{command}`. {fault.Message}",
            _ => $"halted at entry {halt.Entry.Value}. Its quarantine was begun and not finished: run `{command}` again.",
        };
        _observer.Halted(Reason);
    }
}
