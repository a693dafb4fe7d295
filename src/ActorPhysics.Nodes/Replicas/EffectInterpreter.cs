using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>
/// Runs the effects of a replica over its ports: the only place where they meet the world. The records of a batch become one append; a
/// message that waits for a record is held here until that record is durable.
/// </summary>
internal sealed class EffectInterpreter(
    ReplicaEngine engine, ReplicaId self, ConfigurationTrail configurations, ReplicatedState state, RequestIntake intake, ReplicaPorts ports)
{
    /// <summary>The token of requests that the replica makes itself.</summary>
    public static readonly RequestToken Unanswered = new(ulong.MaxValue - 1, 0);

    private readonly QuarantineIndex _quarantines = new(engine.Log);
    private LogIndex _restored = state.Applied.Index;
    private readonly Queue<(RecordNumber After, IReadOnlyList<LineMessage> Messages)> _gated = new();
    private readonly AppliedBatch _results = new();

    // The batch's records. They are copied only if a second step adds some.
    private Persist? _firstPersist;
    private List<HistoryEvent>? _allRecords;
    private RecordNumber _durable;
    private readonly ReplicaNodes _nodes = new(configurations);
    private GroupConfiguration _configuration = configurations.Newest;

    // States that stand ready until the end of the batch, when the effects that adopt them are interpreted; what is not adopted then never will be.
    private List<(SnapshotDescription Snapshot, ReplicatedState State)>? _prepared;

    public ReplicatedState State
    {
        get;
        private set
        {
            if (field != value)
            {
                field.Close();
            }

            field = value;
        }
    } = Begun(state, configurations.Newest);

    /// <summary>The certificate under which entries were applied last; null before the first one.</summary>
    public CommitCertificate? LastCommit { get; private set; }

    /// <summary>Entries that became trunk and are not applied yet; the stepper hands out no further ones meanwhile.</summary>
    private ApplyEntries? _toApply;

    /// <summary>Null while the replica applies its log.</summary>
    public Halt? Halt { get; private set; }

    /// <summary>As of the last <see cref="ScanQuarantines"/>.</summary>
    public QuarantineIndex Orders => _quarantines;

    public List<(LeaderEpoch Epoch, ReplicaId Leader)> RecentLeaders { get; } = [];

    public ApplyEntries? ToApply => _toApply;

    /// <summary>Whether somebody waits for what those entries result in.</summary>
    public bool IsApplyAwaited => _toApply is { } apply && apply.Entries.Any(entry => entry.Waiting.Count > 0);

    /// <summary>Applies what is trunk by now and answers who waited for it.</summary>
    public void ApplyNext()
    {
        if (_toApply is { } apply)
        {
            _toApply = null;
            Apply(apply);

            // Back to the pool: thousands of silent replicas would keep theirs for nothing.
            _results.Dispose();
        }
    }

    /// <summary>Does all that the effects ask for but applying entries, which takes longest and keeps nobody else waiting: see <see cref="ApplyNext"/>.</summary>
    public void Interpret(List<LineEffect> effects)
    {
        foreach (LineEffect effect in effects)
        {
            Interpret(effect);
        }

        AppendCollected();
        _prepared?.ForEach(static unwanted => unwanted.State.Close());
        _prepared = null;
    }

    /// <summary>Sends what waited for the records through this one.</summary>
    public void ReleaseGated(RecordNumber through)
    {
        _durable = through > _durable ? through : _durable;
        while (_gated.TryPeek(out (RecordNumber After, IReadOnlyList<LineMessage> Messages) first) && first.After <= through)
        {
            _gated.Dequeue();
            for (int i = 0; i < first.Messages.Count; i++)
            {
                Send(first.Messages[i]);
            }
        }
    }

    public QuarantineIndex ScanQuarantines()
    {
        // A witness passes entries without applying them.
        _quarantines.Refresh(_restored, State.IsLogOnly ? _restored : State.Applied.Index, engine.Boundaries.Committed);
        return _quarantines;
    }

    /// <summary>Ends a halt with a sound state.</summary>
    public void Resume(ReplicatedState sound) => (State, Halt) = (sound, null);

    public void Prepare(SnapshotDescription snapshot, ReplicatedState prepared) => (_prepared ??= []).Add((snapshot, prepared));

    private void Interpret(LineEffect effect)
    {
        switch (effect)
        {
            case Persist persist:
                Collect(persist);
                break;
            case Send send:
                Send(send.Message);
                break;
            case ApplyEntries apply:
                Invariant.Require(_toApply is null, "StateMachineSafety", apply, static x => $"entries are handed out through {x.Certificate.Frontier} while others are being applied");
                _toApply = apply;
                break;
            case ServeReads serve:
                engine.Reads.Serve(serve);
                break;
            case RefuseRequests refuse:
                Refuse(refuse);
                break;
            case TransferCompleted own when own.Request == Unanswered:
                break;
            case TransferCompleted transfer:
                ports.Replies.TransferCompleted(transfer.Request, HintAt(transfer.Leader));
                break;
            case ConfigurationChanged changed:
                Configure(changed.Configuration);
                break;
            case SetTimer timer:
                ports.Timers.Set(timer.Timer, timer.Due);
                break;
            case CaptureSnapshot capture:
                Capture(capture);
                break;
            case HastenCapture:
                ports.Snapshots.Hasten();
                break;
            case ReadSnapshotChunk read:
                ports.Snapshots.Read(read);
                break;
            case StoreSnapshotChunk store:
                ports.Snapshots.Store(store);
                break;
            case AdoptSnapshot adopt:
                Adopt(adopt);
                break;
            case DiscardRecords discard:
                ports.Log.DiscardThrough(discard.Through);
                break;
            case DiscardSnapshots discard:
                ports.Snapshots.Discard(discard);
                break;
            case AskConfigGroup request when ports.Observer is IAssignmentObserver observer:
                observer.Ask(request);
                break;
            case PeerRejected rejected:
                ports.Observer.PeerRejected(NodeOf(rejected.Peer), rejected.Reason);
                break;
            case RoleChanged change:
                RememberLeader(change);
                engine.HasKnownLeader |= !change.Leader.IsNone;
                ports.Observer.RoleChanged(_configuration, change);
                break;
            default:
                throw new InvariantViolationException("ClosedEffects", $"no interpretation for {effect.GetType().Name}");
        }
    }

    private void RememberLeader(RoleChanged change)
    {
        const int MaxRemembered = 16;
        if (!change.Leader.IsNone && !RecentLeaders.Contains((change.Epoch, change.Leader)))
        {
            RecentLeaders.RemoveRange(0, RecentLeaders.Count == MaxRemembered ? 1 : 0);
            RecentLeaders.Add((change.Epoch, change.Leader));
        }
    }

    private void Collect(Persist persist)
    {
        if (_firstPersist is null)
        {
            _firstPersist = persist.Records.Count > 0 ? persist : null;
        }
        else if (persist.Records.Count > 0)
        {
            (_allRecords ??= [.. _firstPersist.Records]).AddRange(persist.Records);
        }

        if (persist.ThenSend.Count == 0)
        {
            return;
        }

        _gated.Enqueue((persist.Last, persist.ThenSend));
        if (persist.Last <= _durable)
        {
            // The record it waits for became durable between the step and now.
            ReleaseGated(_durable);
        }
    }

    private void AppendCollected()
    {
        if (_firstPersist is not { } first)
        {
            return;
        }

        IReadOnlyList<HistoryEvent> records = _allRecords ?? first.Records;
        (_firstPersist, _allRecords) = (null, null);
        ports.Log.Append(first.First, records);
    }

    private void Send(LineMessage message)
    {
        // A message that cannot leave is lost, like any other: the protocol sends again what matters.
        ports.Transport.TrySend(NodeOf(message.Envelope.To), message);
    }

    private void Apply(ApplyEntries apply)
    {
        ReadOnlyMemory<byte> proof = default;
        Coordinate frontier = apply.Certificate.Coordinate;
        LastCommit = apply.Certificate;
        engine.Results?.OnCommitted(frontier.Index);
        int commands = 0;
        ScanQuarantines();
        for (int i = 0; i < apply.Entries.Count; i++)
        {
            EntryToApply item = apply.Entries[i];
            LogPosition position = item.Entry.Position;
            var at = new Coordinate(_configuration.Group, item.ConfigEpoch, position.Epoch, position.Index);
            if (item.Entry is not CommandEntry entry)
            {
                Pass(item, at);
                continue;
            }

            if (State.IsLogOnly)
            {
                Invariant.Require(item.Waiting.Count == 0, "StateMachineSafety", at, static x => $"somebody waits at a witness for what {x} results in");
                State.PassEntry(at);
                continue;
            }

            LogTime before = State.Time;
            Halt = TryApply(at, entry);
            if (Halt is not null)
            {
                GiveBack(apply, at.Index, commands);
                return;
            }

            Invariant.Require(_results.Count == entry.CommandCount, "EntryDecodable", (at, entry, _results),
                static x => $"entry {x.at} holds {x._results.Count} commands and says {x.entry.CommandCount}");
            if (engine.Results is null || !IsTimeNote(entry))
            {
                commands += entry.CommandCount;
                engine.LastCommandEntry = at.Index;
            }

            engine.WatchOutcomes?.Invoke(_results);
            engine.EntryApplied?.Invoke(before);
            engine.BlockedReads.Retry(State);
            engine.LocalReads?.RetryLocked();
            if (item.Waiting.Count == 0 || item.Waiting[0] == Unanswered)
            {
                continue;
            }

            if (proof.IsEmpty)
            {
                proof = ProofCodec.Encode(apply.Certificate, apply.Runs);
            }

            Reply(item.Waiting, frontier, proof);
        }

        ports.Observer.Applied(apply.Entries.Count, commands);
        engine.Step(new EntriesApplied(ports.Clock.Now, apply.Entries[^1].Entry.Position.Index));
    }

    /// <summary>The entries that carry a leader's digests are not counted as commands.</summary>
    private static bool IsTimeNote(CommandEntry entry) =>
        entry.CommandCount == 1 && new CommandBatchReader(entry.Commands.Span).TryRead(out CommandView only) && only.Kind == CommandKind.NoteTime;

    /// <returns>Null when the entry was applied.</returns>
    private Halt? TryApply(in Coordinate at, CommandEntry entry)
    {
        if (_quarantines.PendingFor(at.Index) is { } proposal)
        {
            return new Halt(at.Index, proposal.Order.Ordinal, Fault: null, engine.Log.RetainedBytes);
        }

        try
        {
            if (engine.Results is null)
            {
                State.ApplyExcept(at, entry.Time, entry.Commands.Span, _quarantines.QuarantinedIn(at.Index), _results);
                return null;
            }

            return engine.Results.Check.Apply(State, at, entry, _results) is not { } difference ? null
                : new Halt(at.Index, default, new InvariantViolationException(InvariantNames.ResultsRepeat, difference.Description), engine.Log.RetainedBytes) { Difference = difference };
        }
        catch (InvariantViolationException fault) when (State.FailedCommand is { } failed && ports.Observer is IHaltObserver)
        {
            return new Halt(at.Index, failed.Ordinal, fault, engine.Log.RetainedBytes);
        }
    }

    /// <summary>The entries from <paramref name="first"/> on stay in the log and may be applied later, so their outcome is unknown.</summary>
    private void GiveBack(ApplyEntries apply, LogIndex first, int appliedCommands)
    {
        EntryToApply[] left = [.. apply.Entries.Where(item => item.Entry.Position.Index >= first)];
        Refuse(new RefuseRequests([.. left.SelectMany(item => item.Waiting)], Refusal.OutcomeUnknown, ReplicaId.None));
        engine.BlockedReads.RefuseAll();
        engine.Step(new ApplyHalted(ports.Clock.Now, first.Previous));
        ports.Observer.Applied(apply.Entries.Count - left.Length, appliedCommands);
    }

    /// <summary>
    /// An entry without commands. Whoever is made a witness by it has no use for the state any more: it is trunk by now, and a witness never becomes a voter.
    /// </summary>
    private void Pass(EntryToApply item, in Coordinate at)
    {
        State.PassEntry(at, item.Entry);
        if (item.Entry is not ConfigurationEntry { Configuration: var configuration })
        {
            return;
        }

        foreach (RequestToken waiting in item.Waiting)
        {
            ports.Replies.MembershipChanged(waiting, at, configuration);
        }

        if (!State.IsLogOnly && configuration.Find(self) is { Role: MemberRole.Witness })
        {
            State = ReplicatedState.LogOnly(State.Definition, at);
        }
    }

    private void Reply(IReadOnlyList<RequestToken> waiting, Coordinate frontier, ReadOnlyMemory<byte> proof)
    {
        var ordinal = EntryOrdinal.First;
        for (int i = 0; i < waiting.Count; i++)
        {
            ports.Replies.Applied(waiting[i], engine.Locks.OnApplied(waiting[i], _results[ordinal]), frontier, proof);
            ordinal = ordinal.Next;
        }
    }

    private void Refuse(RefuseRequests refuse)
    {
        LeaderHint leader = HintAt(refuse.LeaderHint);
        foreach (RequestToken token in refuse.Requests.Where(token => token != Unanswered))
        {
            RequestToken request = intake.TryTakeRead(token, out RequestIntake.PendingRead read) ? read.Request : token;
            engine.Locks.OnRefused(token);
            ports.Replies.Refused(request, refuse.Refusal, leader, refuse.Detail);
        }
    }

    private void Configure(GroupConfiguration configuration)
    {
        _configuration = configuration;
        _nodes.Learn(configuration);
        ports.Observer.ConfigurationChanged(configuration);
    }

    private void Capture(CaptureSnapshot capture)
    {
        Invariant.Require(State.Applied.Index == capture.Position.Index, "StateMachineSafety", (capture, State),
            static x => $"a capture at {x.capture.Position} meets a state at {x.State.Applied}");
        ports.Snapshots.Save(State.CaptureSnapshot(SnapshotHeaderCodec.EncodeConfiguration(capture.Configuration)), capture);
    }

    private void Adopt(AdoptSnapshot adopt)
    {
        _prepared ??= [];
        int ready = _prepared.FindIndex(prepared => prepared.Snapshot.IsSameAs(adopt.Snapshot));
        Invariant.Require(ready >= 0, "StateMachineSafety", adopt, static x => $"no state stands ready for the snapshot at {x.Snapshot.Position}");
        State = Begun(_prepared[ready].State, _configuration);
        _prepared.RemoveAt(ready);
        (_restored, Halt) = (State.Applied.Index, null);
        engine.Results?.OnStateReplaced();
    }

    private static ReplicatedState Begun(ReplicatedState state, GroupConfiguration configuration)
    {
        state.Incarnation = configuration.Incarnation;
        return state;
    }

    private LeaderHint HintAt(ReplicaId leader) => leader.IsNone ? default : new LeaderHint(NodeOf(leader), engine.Epoch);

    public NodeId NodeOf(ReplicaId replica) => _nodes.NodeOf(replica);

    public void NoteNode(ReplicaId replica, NodeId node) => _nodes.Learn(replica, node);
}
