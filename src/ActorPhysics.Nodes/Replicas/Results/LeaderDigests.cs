using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Nodes.Replicas.Results;

/// <summary>Bounds the unchecked tail of the log: a leader logs its digests when no command has taken them along in time, and before it hands over or stops.</summary>
internal sealed class LeaderDigests(ReplicaEngine engine, LineOptions options, WakeTimer digestTimer, WakeTimer handoverTimer)
{
    // In election timeouts. A successor that differs has to take the state first.
    private const int SuccessorPatience = 8;

    private readonly ReplicaResults _results = engine.Results!;
    private readonly StateDonor _donor = new(engine);
    private readonly List<(RequestToken Request, ReplicaId Target)> _transfers = [];
    private MonotonicTime? _unloggedSince;
    private MonotonicTime _askedAt;
    private ReplicaId _successor;

    private MonotonicTime Now => engine.Ports.Clock.Now;

    public void OnMessage(LineMessage message)
    {
        if (message is not HeartbeatAnswer answer)
        {
            return;
        }

        _donor.OnAnswer(answer, isUrgent: _transfers.Count > 0);
        ReplicaId peer = message.Envelope.From;
        if (_transfers is [var first, ..] && (first.Target.IsNone || first.Target == peer) && !answer.IsHalted && answer.Applied == engine.Boundaries.Appended
            && !_results.HasUnlogged && engine.Configurations.Newest.MayLead(peer) && engine.Stepper.Assignment?.InSync.Contains(peer) != false)
        {
            _successor = peer;
        }
    }

    /// <summary>Holds commands back until every answer that this leader gave has its digest in the log, and then hands over.</summary>
    public void Transfer(RequestToken request, ReplicaId target)
    {
        _askedAt = _transfers.Count == 0 ? Now : _askedAt;
        _transfers.Add((request, target));
        engine.IsPreparingHandover = true;
    }

    /// <summary>Call at the end of each batch.</summary>
    public void Review()
    {
        bool isDrained = engine.Boundaries.Applied == engine.Boundaries.Appended;
        LogIfDue(atOnce: isDrained && (_transfers.Count > 0 || engine.IsStopping));
        if (_transfers.Count == 0)
        {
            return;
        }

        bool isReady = _donor.WasAsked ? !_successor.IsNone : isDrained && !_results.HasUnlogged;
        TimeSpan patience = options.ElectionTimeoutMaximum * (_donor.WasAsked ? SuccessorPatience : 1);
        if (isReady || engine.Role != LineRole.Leader || engine.Halt is not null || engine.Stepper.IsHandingOver || Now.Since(_askedAt) >= patience)
        {
            HandOver();
        }
        else
        {
            handoverTimer.Start(options.HeartbeatInterval);
        }
    }

    /// <summary>Passes the waiting transfers to the stepper, which answers them.</summary>
    public void HandOver()
    {
        foreach ((RequestToken request, ReplicaId target) in _transfers)
        {
            engine.Step(new TransferRequested(Now, request, target.IsNone ? _successor : target));
        }

        _transfers.Clear();
        (_successor, engine.IsPreparingHandover) = (ReplicaId.None, false);
    }

    private void LogIfDue(bool atOnce)
    {
        if (!_results.HasUnlogged)
        {
            _unloggedSince = null;
            return;
        }

        TimeSpan delay = _results.Check.Settings.Delay;
        _unloggedSince = MonotonicTime.Max(_unloggedSince ?? Now, _results.LoggedAt);
        TimeSpan left = delay - Now.Since(_unloggedSince.Value);
        if (atOnce || left <= TimeSpan.Zero)
        {
            // The entry may be refused, so the timer runs on.
            (_unloggedSince, left) = (Now, delay);
            if (engine.Ports.Log.AcceptsCommands)
            {
                engine.Propose(CommandKind.NoteTime, []);
            }
        }

        digestTimer.Start(left);
    }
}
