using System.Buffers;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Nodes.Replicas.Results;

/// <summary>A running replica's result digests: it checks them, logs them while it leads, and remembers differences for the operator.</summary>
internal sealed class ReplicaResults
{
    // How long a replica that took a peer's state still reports that it differed.
    private static readonly TimeSpan Memory = TimeSpan.FromHours(1);

    private readonly ReplicaEngine _engine;
    private readonly ArrayBufferWriter<byte> _message = new();
    private (LeaderEpoch Epoch, LogIndex Through) _logged;
    private LogIndex _offered;
    private LogIndex? _replaysThrough;
    private MonotonicTime _differedAt;
    private LogIndex _lastDiffering;
    private LogIndex _acceptedAt;

    public ReplicaResults(ReplicaEngine engine, ReplicaId self, ResultCheckSettings settings, QuarantineIndex orders)
    {
        _engine = engine;
        Check = new ResultCheck(self, settings, orders) { Found = Remember };
    }

    public ResultCheck Check { get; }

    /// <summary>Null if the replica has not differed lately.</summary>
    public DifferenceRecord? Differed
    {
        get => field is { IsKept: true } || _engine.Halt?.Difference is not null || _engine.Ports.Clock.Now.Since(_differedAt) < Memory ? field : null;
        private set;
    }

    /// <summary>Whether the log already holds digests that the state has not reached. Such a state serves no reads.</summary>
    public bool IsReplaying => Check.Settings.Halts && _engine.State.Applied.Index < _replaysThrough && Check.OldestUnchecked is not null;

    /// <summary>Whether this replica's results are the ones that the log records from now on. It has checked all earlier digests by then.</summary>
    public bool IsReference => _engine.Role == LineRole.Leader && _engine.State.Applied.LeaderEpoch == _engine.Epoch && _engine.Halt?.Difference is null;

    public bool HasUnlogged => IsReference && Check.NewestUnchecked > LoggedThrough;

    /// <summary>When digests last went into the log.</summary>
    public MonotonicTime LoggedAt { get; private set; }

    private LogIndex LoggedThrough => _logged.Epoch == _engine.Epoch ? _logged.Through : LogIndex.Zero;

    /// <summary>Entries through this one are committed, and some are about to be applied.</summary>
    public void OnCommitted(LogIndex frontier) => _replaysThrough ??= frontier;

    public void OnStateReplaced()
    {
        Check.Forget();
        _replaysThrough = null;
    }

    /// <summary>The message for the next entry, valid until the next call. <see cref="OnAppended"/> follows if that entry is logged.</summary>
    public ReadOnlySpan<byte> Offer()
    {
        _message.ResetWrittenCount();
        _offered = HasUnlogged ? Check.WriteAfter(LoggedThrough, _message) : LogIndex.Zero;
        return _message.WrittenSpan;
    }

    public void OnAppended()
    {
        if (_offered != LogIndex.Zero)
        {
            (_logged, _offered, LoggedAt) = ((_engine.Epoch, _offered), LogIndex.Zero, _engine.Ports.Clock.Now);
        }
    }

    /// <summary>On the leader: logs that the state of a replica is the group's, whatever the digests so far say.</summary>
    public void LogAcceptance(ReplicaId replica)
    {
        _message.ResetWrittenCount();
        LoggedDigests.AddAccepted(_message, replica);
        var batch = new CommandBatchWriter();
        batch.Add(new CommandView { Kind = CommandKind.NoteTime });
        _engine.Step(new WriteRequested(_engine.Ports.Clock.Now, _engine.Ports.Clock.WallTime, batch.Take(_message.WrittenSpan), [EffectInterpreter.Unanswered]));
    }

    /// <summary>An operator has decided, so there is nothing left to report.</summary>
    public void OnAccepted() => Differed = null;

    /// <summary>A replica that takes the accepted state from a snapshot may never see the acceptance in its log.</summary>
    public void OnToldOfAcceptance(LogIndex at)
    {
        _acceptedAt = LogIndex.Max(_acceptedAt, at);
        if (_lastDiffering <= _acceptedAt && Differed is { IsKept: false })
        {
            OnAccepted();
        }
    }

    private void Remember(Difference difference)
    {
        bool isKept = !Check.Settings.Halts && !difference.IsHalfApplied;
        if ((difference.IsOverruled || difference.Entry <= _acceptedAt) && !isKept)
        {
            return;
        }

        DifferenceRecord? known = Differed;
        Differed = known is null ? new DifferenceRecord(difference, _engine.Ports.Clock.WallTime, Count: 1, isKept) : known with { Count = known.Count + 1 };
        (_differedAt, _lastDiffering) = (_engine.Ports.Clock.Now, difference.Entry);
        if (known is null && isKept)
        {
            (_engine.Ports.Observer as IHaltObserver)?.KeptDifference(difference.Description);
        }
    }
}
