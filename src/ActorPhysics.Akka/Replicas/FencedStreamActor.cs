using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Nodes.Replicas.Ports;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;

namespace ActorPhysics.Akka.Replicas;

/// <summary>What this process remembers of a stream from one persistent actor to the next.</summary>
internal interface IStreamOwner
{
    string Name { get; }

    JournalStreamId Stream { get; }

    /// <summary>The last incarnation of this process. A later one in the journal means that another system has taken over.</summary>
    ulong Incarnation { get; set; }

    /// <summary>The last event that this process persisted. A shorter journal has lost promises.</summary>
    long LastMessage { get; set; }
}

/// <summary>
/// The persistent actor of a replica: its mailbox is the replica's loop, and <c>PersistAsync</c> its journal. Before it writes anything else it persists
/// that a new incarnation begins, which ends every former one.
/// </summary>
internal abstract class FencedStreamActor : UntypedPersistentActor, IStreamPersister
{
    // Some seconds together: a database that is started again is no reason to read everything back.
    private const int MostFailedLooks = 5;
    private static readonly TimeSpan LookBeat = TimeSpan.FromSeconds(2);

    private readonly IStreamOwner _hosted;
    private readonly PersistentReplicas _node;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly StreamHistory _history;
    private readonly IScheduler _scheduler = Context.System.Scheduler;
    private readonly IActorRef _self = Context.Self;
    private readonly IActorRef _parent = Context.Parent;
    private readonly SqliteFenceCheck? _sqlite;
    private IActorRef _reader = ActorRefs.Nobody;
    private ICancelable? _nextLook;
    private int _failedLooks;
    private Action<object>? _handle;

    /// <summary>Its own; 0 until it is certain that no other system has begun the same one.</summary>
    private ulong _incarnation;

    protected FencedStreamActor(IStreamOwner hosted, PersistentReplicas node)
    {
        (_hosted, _node) = (hosted, node);
        (JournalPluginId, SnapshotPluginId) = (node.Settings.Journal, node.Settings.SnapshotStore);
        PersistenceId = IdOf(node.Settings.Cluster, hosted.Stream);
        Loop = new ActorLoop(_self, _log);
        Fence = new JournalFence(() => _self.Tell(CheckFence.Instance), node.Settings is { DeletesTrimmed: true, Wal: null }, isExclusive: node.Settings.Wal is not null);
        _sqlite = node.Highest is { } highest ? new SqliteFenceCheck(node.Settings.SqliteJournal!, highest, PersistenceId, JournalProbe.IdOf(node.Settings)) : null;
        _history = new StreamHistory(hosted.Stream, new MessageReader(Context.System, JournalPluginId, IdOf(node.Settings.Cluster, hosted.Stream)).Read);
    }

    public override string PersistenceId { get; }

    /// <summary>State snapshots are this library's own; what Akka.Persistence replays is the log.</summary>
    public override Recovery Recovery => new(SnapshotSelectionCriteria.None);

    public int? MaxEventBytes => _node.Settings.Wal?.MaxEventBytes;

    protected ActorLoop Loop { get; }

    protected JournalFence Fence { get; }

    protected bool IsOver { get; private set; }

    /// <summary>
    /// Whether the replica goes on under its id after its journal was lost. Its incarnations must then continue above those in the snapshot store, or it
    /// would miss its snapshot now, and find it later in place of a newer one.
    /// </summary>
    protected virtual bool OutlivesItsJournal => false;

    public static string IdOf(string cluster, JournalStreamId stream) => $"actorphysics/{cluster}/{stream}";

    public void Persist(ReplicaEvent recorded, Action durable) => PersistAsync(recorded, _ =>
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

    /// <summary>The incarnation is this actor's: recover the replica and run it.</summary>
    protected abstract void OnOpened(IJournal journal, ISnapshotStore snapshots);

    /// <summary>Called once, when the stream can no longer be used.</summary>
    protected abstract void OnEnded(string reason, bool mayReturn);

    /// <summary>The last turn of the loop.</summary>
    protected virtual void OnStopping()
    {
    }

    /// <summary>Called after each turn of the loop.</summary>
    protected virtual void ThrowIfFailed()
    {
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
            case ReplicaEvent recorded:
                _history.Add(recorded, LastSequenceNr);
                break;
            case RecoveryCompleted when OutlivesItsJournal && _node.Settings.Wal is null:
                SnapshotStore.Tell(PluginSnapshotStore.LoadNewestCatalogue(PersistenceId, _hosted.Stream));
                break;
            case RecoveryCompleted:
                Begin(after: 0);
                break;
            default:
                break;
        }
    }

    protected override void OnCommand(object message) => Loop.Iterate(_handle ??= Handle, message);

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
        Loop.Iterate(static actor => actor.OnStopping(), this);

        // Stopping may have served more reads.
        Fence.Close();
        Loop.Stop();
        base.PostStop();
    }

    private IActorRef NewReader()
    {
        (IActorRef journal, string id) = (Journal, PersistenceId);
        SqliteFenceCheck? sqlite = _sqlite;
        return Context.ActorOf(Props.Create(() => new JournalReader(journal, id, LookBeat, sqlite)));
    }

    private void Begin(ulong after)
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

        ulong incarnation = Math.Max(_history.Incarnation, after) + 1;
        PersistAsync(new IncarnationBegan(incarnation, _node.Roster.SystemName), _ => Fence.Count(() => Begun(incarnation)));
    }

    private void Begun(ulong incarnation)
    {
        _hosted.Incarnation = _incarnation = incarnation;
        _log.Info("{0} of {1} begins its incarnation {2}", _hosted.Stream.Replica, _hosted.Name, incarnation);
        var journal = new PersistentStream(_history, incarnation, this, Fence);
        ISnapshotStore snapshots = _node.Settings.Wal?.Snapshots ?? new PluginSnapshotStore(SnapshotStore, PersistenceId, incarnation, _node.Settings.SnapshotPartBytes);
        OnOpened(journal, snapshots);
    }

    private void Handle(object message)
    {
        if (!IsOver && !Loop.Take(message))
        {
            Dispatch(message);
        }

        ThrowIfFailed();
    }

    private void Dispatch(object message)
    {
        switch (message)
        {
            case LoadSnapshotResult catalogue:
                Begin(PluginSnapshotStore.IncarnationOf(catalogue.Snapshot));
                break;
            case LoadSnapshotFailed failure:
                End($"the snapshot store could not be read: {failure.Cause.Message}", mayReturn: true);
                Context.Stop(Self);
                break;
            case CheckFence:
                Check();
                break;
            case StreamSeen seen:
                OnSeen(seen);
                break;
            case StreamUnreadable unreadable:
                OnUnreadable(unreadable.Reason);
                break;
            case NodeTaken when _incarnation > 0:
                // The other system will begin this one as well, if it has not yet.
                Fence.Ask(LookAgainLater, LookAgainLater);
                break;
            case DeleteMessagesFailure failure:
                // They cost room and nothing else; the next trim names them again.
                _log.Warning("{0}: messages through {1} could not be deleted: {2}", PersistenceId, failure.ToSequenceNr, failure.Cause.Message);
                break;
            default:
                break;
        }
    }

    private void Check()
    {
        Fence.LookBegins();
        if (_sqlite?.IsSuccessorStarting() == false && _sqlite.EndsAt(LastSequenceNr))
        {
            OnSeen(new StreamSeen(Later: null, HasGap: false, IsWhole: true));
        }
        else
        {
            _reader.Tell(new JournalReader.Look(LastSequenceNr, _incarnation));
        }
    }

    private void LookAgainLater()
    {
        if (!IsOver)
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
            Fence.Seen(seen.IsWhole);
        }
    }

    private void OnUnreadable(string reason)
    {
        _log.Warning("{0}: the fencing check failed: {1}", PersistenceId, reason);
        _reader = NewReader();
        if (!_node.Settings.DeletesTrimmed)
        {
            Fence.LookFailed();
        }
        else if (++_failedLooks < MostFailedLooks)
        {
            // What was written and may not count can be told by nobody else, so that is asked again.
            Fence.Seen(isCertain: false);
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

    protected void End(string reason, bool mayReturn)
    {
        if (!IsOver)
        {
            IsOver = true;
            Fence.Close();
            OnEnded(reason, mayReturn);
        }
    }

    private void Iterate(Action durable)
    {
        if (!IsOver)
        {
            Loop.Iterate(static run => run(), durable);
            ThrowIfFailed();
        }
    }

    /// <summary>Goes through the mailbox, so that one check serves everything before it.</summary>
    private sealed class CheckFence : INoSerializationVerificationNeeded
    {
        public static CheckFence Instance { get; } = new();
    }
}
