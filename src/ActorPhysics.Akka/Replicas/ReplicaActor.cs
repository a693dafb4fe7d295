using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Core.Coordinates;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using LoopReplica = ActorPhysics.Actors.Replicas.ReplicaActor;

namespace ActorPhysics.Akka.Replicas;

/// <summary>The replica in this actor broke an invariant: the actor ends with it, and its journal is kept as it is.</summary>
public sealed class ReplicaFailedException(ActorFailure failure) : Exception(failure.ToString(), failure.Fault);

/// <summary>A connection with a node came or went, as far as can be seen.</summary>
internal sealed record LinkNews(NodeId Node, bool IsUp) : INoSerializationVerificationNeeded;

/// <summary>
/// One replica as a persistent actor. Its journal is the history log; on it runs the same replica as in a node, with this actor's mailbox as its loop and
/// <c>PersistAsync</c> as its journal. Before it says or writes anything else it persists that a new incarnation begins, which ends every former one.
/// </summary>
internal sealed class ReplicaActor : UntypedPersistentActor, IStreamPersister
{
    // Some seconds together: a database that is started again is no reason to read everything back.
    private const int MostFailedLooks = 5;
    private static readonly TimeSpan LookBeat = TimeSpan.FromSeconds(2);

    private readonly PersistentGroup _hosted;
    private readonly PersistentReplicas _node;
    private readonly ActorLoop _loop;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly JournalFence _fence;
    private readonly StreamHistory _history;
    private readonly IScheduler _scheduler = Context.System.Scheduler;
    private readonly IActorRef _self = Context.Self;
    private readonly IActorRef _parent = Context.Parent;
    private IActorRef _reader = ActorRefs.Nobody;
    private ICancelable? _nextLook;
    private int _failedLooks;
    private LoopReplica? _replica;

    /// <summary>Its own; 0 until it is certain that no other system has begun the same one.</summary>
    private ulong _incarnation;
    private bool _isOver;

    public ReplicaActor(PersistentGroup hosted, PersistentReplicas node)
    {
        (_hosted, _node) = (hosted, node);
        (JournalPluginId, SnapshotPluginId) = (node.Settings.Journal, node.Settings.SnapshotStore);
        PersistenceId = IdOf(node.Settings.Cluster, hosted.Stream);
        _loop = new ActorLoop(_self, Context.System.Scheduler, _log);
        _fence = new JournalFence(() => _reader.Tell(new JournalReader.Look(LastSequenceNr, _incarnation)), node.Settings.DeletesTrimmed);
        _history = new StreamHistory(hosted.Stream);
    }

    public override string PersistenceId { get; }

    /// <summary>State snapshots are this library's own; what Akka.Persistence replays is the log.</summary>
    public override Recovery Recovery => new(SnapshotSelectionCriteria.None);

    public static string IdOf(string cluster, JournalStreamId stream) => $"actorphysics/{cluster}/{stream}";

    public void Persist(StreamEvent recorded, Action durable) => PersistAsync(recorded, _ =>
    {
        _hosted.LastMessage = LastSequenceNr;
        Iterate(durable);
    });

    public void Defer(Action durable) => DeferAsync(0, _ => Iterate(durable));

    /// <summary>What is trimmed stays in the table unless the settings say otherwise; see <see cref="JournalFence"/> for what that costs.</summary>
    public void Delete(long throughNumber)
    {
        if (_node.Settings.DeletesTrimmed)
        {
            DeleteMessages(throughNumber);
        }
    }

    protected override void PreStart()
    {
        _reader = NewReader();
        base.PreStart();
    }

    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case StreamEvent recorded:
                _history.Add(recorded, LastSequenceNr);
                break;
            case RecoveryCompleted:
                Begin();
                break;
            default:
                break;
        }
    }

    protected override void OnCommand(object message) => _loop.Iterate(Handle, message);

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr)
    {
        // Akka ends the actor after this. Whether somebody else's message stands in the way shows when the journal is read again.
        End($"the journal did not take message {sequenceNr}: {cause.Message}", mayReturn: true);
    }

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        // Akka would go on as if nothing had been said, and the next message would leave a hole.
        End($"the journal refused message {sequenceNr}: {cause.Message}", mayReturn: true);
        Context.Stop(Self);
    }

    protected override void OnRecoveryFailure(Exception reason, object? message = null) =>
        End($"the journal could not be read back: {reason.Message}", mayReturn: true);

    protected override void PostStop()
    {
        End("its actor ended", mayReturn: false);
        _loop.Iterate(static replica => replica?.Stop(), _replica);

        // Stopping may have served more reads.
        _fence.Close();
        _loop.Stop();
        base.PostStop();
    }

    private IActorRef NewReader()
    {
        (IActorRef journal, string id) = (Journal, PersistenceId);
        SqliteFenceCheck? sqlite = _node.Settings.SqliteJournal is { } file ? new SqliteFenceCheck(file, id, JournalProbe.IdOf(_node.Settings)) : null;
        return Context.ActorOf(Props.Create(() => new JournalReader(journal, id, LookBeat, sqlite)));
    }

    private void Begin()
    {
        if (_history.Incarnation < _hosted.Incarnation || LastSequenceNr < _hosted.LastMessage)
        {
            // Another database, or an old copy: the replica would vote again where it has voted.
            End($"its journal ends with message {LastSequenceNr}, and {_hosted.LastMessage} was there: nobody knows any more what the replica promised. The node needs a new id", mayReturn: false);
            Context.Stop(Self);
            return;
        }

        // What this system itself began, and was not told of in time, is no reason to give way.
        bool isOwn = _history.Owner == _node.Roster.SystemName;
        if (_hosted.Incarnation > 0 && _history.Incarnation > _hosted.Incarnation && !isOwn)
        {
            Fenced(_history.Incarnation, _history.Owner);
            return;
        }

        ulong incarnation = _history.Incarnation + 1;
        PersistAsync(new IncarnationBegan(incarnation, _node.Roster.SystemName), _ => _fence.Count(() => Begun(incarnation)));
    }

    private void Begun(ulong incarnation)
    {
        _hosted.Incarnation = _incarnation = incarnation;
        _log.Info("{0} of {1} begins its incarnation {2}", _hosted.Replica, _hosted.Name, incarnation);
        var journal = new PersistentStream(_history, incarnation, this, _fence);
        var snapshots = new PluginSnapshotStore(SnapshotStore, PersistenceId, incarnation, _node.Settings.SnapshotPartBytes);
        _hosted.Node.Ports.Worker.Start(new RecoveryJob(this, journal, snapshots), _loop);
    }

    private void Handle(object message)
    {
        if (!_isOver && !_loop.Take(message))
        {
            Dispatch(message);
        }

        ThrowIfFailed();
    }

    private void Dispatch(object message)
    {
        switch (message)
        {
            case StreamSeen seen:
                OnSeen(seen);
                break;
            case StreamUnreadable unreadable:
                OnUnreadable(unreadable.Reason);
                break;
            case NodeTaken when _incarnation > 0:
                // The other system will begin this one as well, if it has not yet.
                _fence.Ask(LookAgainLater, LookAgainLater);
                break;
            case DeleteMessagesFailure failure:
                // They cost room and nothing else; the next trim names them again.
                _log.Warning("{0}: messages through {1} could not be deleted: {2}", PersistenceId, failure.ToSequenceNr, failure.Cause.Message);
                break;
            default:
                break;
        }
    }

    private void LookAgainLater()
    {
        if (!_isOver)
        {
            // Every replica that is fenced has the others look: one look to come is enough.
            _nextLook?.Cancel();
            _nextLook = _scheduler.ScheduleTellOnceCancelable(LookBeat, _self, NodeTaken.Instance, _self);
        }
    }

    private void OnSeen(StreamSeen seen)
    {
        if (seen is { Later: { } later } && _incarnation > 0)
        {
            Fenced(later.Incarnation, later is IncarnationBegan began ? began.Owner : "another system");
        }
        else if (seen is { Later: not null } or { HasGap: true })
        {
            // What there is to know of the other one is read when this one returns.
            End("another system has gone on with this replica's journal", mayReturn: true);
            Context.Stop(Self);
        }
        else
        {
            _failedLooks = 0;
            _fence.Seen(seen.IsWhole);
        }
    }

    private void OnUnreadable(string reason)
    {
        _log.Warning("{0}: the fencing check failed: {1}", PersistenceId, reason);
        _reader = NewReader();
        if (!_node.Settings.DeletesTrimmed)
        {
            _fence.LookFailed();
        }
        else if (++_failedLooks < MostFailedLooks)
        {
            // What was written and may not count can be told by nobody else, so that is asked again.
            _fence.Seen(isCertain: false);
        }
        else
        {
            End($"the journal could not be looked at: {reason}", mayReturn: true);
            Context.Stop(Self);
        }
    }

    private void Fenced(ulong incarnation, string owner)
    {
        End($"fenced: incarnation {incarnation} of this replica was begun by {owner}", mayReturn: false);
        _parent.Tell(NodeTaken.Instance);
        Context.Stop(Self);
    }

    private void End(string reason, bool mayReturn)
    {
        if (!_isOver)
        {
            _isOver = true;
            _fence.Close();
            _parent.Tell(new ReplicaEnded(_node.Settings.Node, _hosted.Id, reason, mayReturn));
        }
    }

    private void Iterate(Action durable)
    {
        if (!_isOver)
        {
            _loop.Iterate(static run => run(), durable);
            ThrowIfFailed();
        }
    }

    private void ThrowIfFailed()
    {
        if (!_isOver && _hosted.Failure is { } failure)
        {
            End(failure.ToString(), mayReturn: false);
            throw new ReplicaFailedException(failure);
        }
    }

    /// <summary>Folds the log and restores the newest snapshot, which blocks.</summary>
    private sealed class RecoveryJob(ReplicaActor actor, IJournal journal, ISnapshotStore snapshots) : IBackgroundJob
    {
        private RecoveredState? _recovered;
        private Exception? _fault;

        public void Run() =>
            _recovered = ReplicaRecovery.Recover(actor._hosted.Settings, actor._hosted.Origin.Founding, journal, snapshots, ranBefore: false);

        public void Failed(Exception fault) => _fault = fault;

        public void RunOnLoop()
        {
            if (actor._isOver)
            {
                return;
            }

            if (SettingsConflict() is { } conflict)
            {
                actor._hosted.SettingsConflict.TrySetResult(conflict);
                actor.End(conflict, mayReturn: false);
                Context.Stop(actor._self);
            }
            else if (_recovered is { } recovered)
            {
                Live(recovered);
                actor._hosted.SettingsConflict.TrySetResult(null);
            }
            else
            {
                actor.End($"it could not be recovered: {_fault?.Message}", mayReturn: _fault is SnapshotPluginException);
                Context.Stop(actor._self);
            }
        }

        private string? SettingsConflict()
        {
            // One replica can be repaired from its peers, but a wrong store on all nodes would discard every copy of the log.
            if (_recovered is { DiscardsLog: true } && actor._node.Manifest.HasSnapshotStoreChanged)
            {
                return $"The settings of the snapshot store have changed, and it lacks the snapshot of group '{actor._hosted.Name}'. "
                    + "Put the settings back, or copy the old store's contents first.";
            }

            return _fault is UnrecoverableReplicaException { IsCausedBySettings: true } or NotSupportedException ? _fault.Message : null;
        }

        /// <summary>The loop would only tell of a fault, and the replica would be taken for one that is still being recovered.</summary>
        private void Live(RecoveredState recovered)
        {
            try
            {
                var replies = new FencedReplies(actor._hosted.Node.Router, actor._fence);
                actor._replica = actor._hosted.Attach(recovered, actor._loop, journal, snapshots, new ReplicaTransport(actor._node.Roster, actor._fence), replies);
            }
            catch (Exception fault)
            {
                actor.End($"it could not begin: {fault.Message}", mayReturn: false);
                Context.Stop(actor._self);
            }
        }
    }
}
