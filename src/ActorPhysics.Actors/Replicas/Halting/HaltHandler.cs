using System.Runtime.ExceptionServices;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;

namespace ActorPhysics.Actors.Replicas.Halting;

/// <summary>Reports a replica's halt, gives its leadership to a healthy peer, and ends the halt when the log allows it. See docs/design/bad-commands.md.</summary>
internal sealed class HaltHandler(ReplicaActor replica, ReplicaEngine engine, ReplicaSettings settings, ReplicaHost host, IEventLoop loop)
{
    // A halted replica cannot trim its log. Growth beyond what was in flight shows that others went on, which rules a quarantine out.
    private const long MostGrowthBytes = 64L * 1024 * 1024;

    private readonly IHaltObserver? _observer = host.Observer as IHaltObserver;
    private Halt? _reported;
    private Halt? _rebuilding;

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
            return;
        }

        QuarantineIndex quarantines = engine.ScanQuarantines();
        if (halt.Fault is not null)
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
        string advice = halt.Fault is { } fault
            ? $"Restart with code that handles the command or, if every replica halted here, run `{command}`. {fault.Message}"
            : $"Its quarantine was begun and not finished: run `{command}` again.";
        (_reported, Reason) = (halt, $"halted at entry {halt.Entry.Value}. {advice}");
        _observer.Halted(Reason);
    }
}
