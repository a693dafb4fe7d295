using ActorPhysics.Akka.Configuration;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas.Ports;
using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Akka.Persistence;

/// <summary>Blocking access to a replica's journal without running the replica, for recovery and deletion. Reading it fences nobody.</summary>
internal sealed class OfflineStream(IActorRef actor, PhysicsSettings options, CancellationToken stopping) : IStreamPersister
{
    /// <summary>For one write. The plugin's own timeouts are shorter.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    public long LastSequenceNr { get; private set; }

    public int? MaxEventBytes => options.Wal?.MaxEventBytes;

    /// <exception cref="OperationCanceledException">The node stops.</exception>
    public static ReplicaStorage Open(ExtendedActorSystem system, PhysicsSettings settings, JournalStreamId replica, IReadOnlySet<string> ownSystems, CancellationToken stopping)
    {
        stopping.ThrowIfCancellationRequested();
        string id = Replicas.ReplicaActor.IdOf(settings.Cluster, replica);
        var history = new StreamHistory(replica, new MessageReader(system, settings.Journal, id).Read);
        var recovered = new TaskCompletionSource<IActorRef>(TaskCreationOptions.RunContinuationsAsynchronously);
        IActorRef actor = system.ActorOf(Props.Create(() => new StreamActor(id, settings, history, recovered)).WithDeploy(Deploy.Local));
        IActorRef snapshots = recovered.Task.WaitAsync(stopping).GetAwaiter().GetResult();
        ulong incarnation = history.Incarnation + 1;
        return new ReplicaStorage(
            new PersistentStream(history, incarnation, new OfflineStream(actor, settings, stopping), new JournalFence(static () => { })),
            settings.Wal?.Snapshots ?? new PluginSnapshotStore(snapshots, id, incarnation, settings.SnapshotPartBytes),
            HasRun: false,
            IsForeign: history.Owner != StreamHistory.NoOwner && !ownSystems.Contains(history.Owner),
            () => system.Stop(actor));
    }

    public void Persist(ReplicaEvent recorded, Action durable)
    {
        LastSequenceNr = Ask(recorded);
        durable();
    }

    public void Defer(Action durable) => durable();

    public void Delete(long throughNumber)
    {
        if (options.DeletesTrimmed)
        {
            Ask(throughNumber);
        }
    }

    private long Ask(object command) => actor.Ask<long>(command, Timeout, stopping).GetAwaiter().GetResult();

    private sealed class StreamActor : UntypedPersistentActor
    {
        private readonly StreamHistory _history;
        private readonly TaskCompletionSource<IActorRef> _recovered;
        private IActorRef _caller = ActorRefs.Nobody;

        /// <param name="recovered">Gets the snapshot store once <paramref name="history"/> is complete.</param>
        public StreamActor(string id, PhysicsSettings settings, StreamHistory history, TaskCompletionSource<IActorRef> recovered) =>
            (PersistenceId, JournalPluginId, SnapshotPluginId, _history, _recovered) = (id, settings.Journal, settings.SnapshotStore, history, recovered);

        public override string PersistenceId { get; }

        public override Recovery Recovery => new(SnapshotSelectionCriteria.None);

        protected override void OnRecover(object message)
        {
            if (message is ReplicaEvent recorded)
            {
                _history.Add(recorded, LastSequenceNr);
            }
            else if (message is RecoveryCompleted)
            {
                _recovered.TrySetResult(SnapshotStore);
            }
        }

        protected override void OnCommand(object message)
        {
            switch (message)
            {
                case ReplicaEvent recorded:
                    _caller = Sender;
                    Persist(recorded, _ => _caller.Tell(LastSequenceNr));
                    break;
                case long deleteThrough:
                    _caller = Sender;
                    DeleteMessages(deleteThrough);
                    break;
                case DeleteMessagesSuccess:
                    _caller.Tell(LastSequenceNr);
                    break;
                case DeleteMessagesFailure failure:
                    _caller.Tell(new Status.Failure(failure.Cause));
                    break;
                default:
                    Unhandled(message);
                    break;
            }
        }

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _caller.Tell(new Status.Failure(cause));

        protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => _caller.Tell(new Status.Failure(cause));

        protected override void OnRecoveryFailure(Exception reason, object? message = null) => _recovered.TrySetException(reason);
    }
}
