using ActorPhysics.Actors.Runtime;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage;
using Akka.Actor;
using LoopReplica = ActorPhysics.Nodes.Replicas.ReplicaActor;

namespace ActorPhysics.Akka.Replicas;

/// <summary>The replica in this actor broke an invariant: the actor ends with it, and its journal is kept as it is.</summary>
public sealed class ReplicaFailedException(ActorFailure failure) : Exception(failure.ToString(), failure.Fault);

/// <summary>A connection with a node came or went, as far as can be seen.</summary>
internal sealed record LinkNews(NodeId Node, bool IsUp) : INoSerializationVerificationNeeded;

/// <summary>A replica of a group as a persistent actor. Its journal is the history log; on it runs the same replica as in a standalone node.</summary>
internal sealed class ReplicaActor : FencedStreamActor
{
    private readonly PersistentGroup _hosted;
    private readonly PersistentReplicas _node;
    private readonly IActorRef _self = Context.Self;
    private readonly IActorRef _parent = Context.Parent;
    private LoopReplica? _replica;

    public ReplicaActor(PersistentGroup hosted, PersistentReplicas node)
        : base(hosted, node) => (_hosted, _node) = (hosted, node);

    protected override void OnOpened(IJournal journal, ISnapshotStore snapshots) => _hosted.Node.Ports.Worker.Start(new RecoveryJob(this, journal, snapshots), Loop);

    protected override void OnEnded(string reason, bool mayReturn) => _parent.Tell(new ReplicaEnded(_node.Settings.Node, _hosted.Id, reason, mayReturn), _self);

    protected override void OnStopping() => _replica?.Stop();

    protected override void ThrowIfFailed()
    {
        if (!IsOver && _hosted.Failure is { } failure)
        {
            End(failure.ToString(), mayReturn: false);
            throw new ReplicaFailedException(failure);
        }
    }

    private void OnRecovered(RecoveredState recovered, IJournal journal, ISnapshotStore snapshots)
    {
        if (_hosted.GroupLoop is { } loop)
        {
            loop.RunOnNode(() => Attach(recovered, journal, snapshots));
        }
        else
        {
            Attach(recovered, journal, snapshots);
        }
    }

    /// <summary>On the node's thread, and so perhaps outside this actor's context.</summary>
    private void Attach(RecoveredState recovered, IJournal journal, ISnapshotStore snapshots)
    {
        if (IsOver)
        {
            recovered.State.Close();
            return;
        }

        try
        {
            var transport = new ReplicaTransport(_hosted, _node.Roster, _node.Outbox, Fence);
            _replica = _hosted.Attach(recovered, Loop, journal, snapshots, transport, new FencedReplies(_hosted.Local, Fence));
        }
        catch (Exception fault)
        {
            // The loop would only log the fault, and the replica would be taken for one that is still being recovered.
            End($"it could not begin: {fault.Message}", mayReturn: false);
            _node.Context.Stop(_self);
        }

        _hosted.SettingsConflict.TrySetResult(null);
    }

    /// <summary>Folds the log and restores the newest snapshot, which blocks.</summary>
    private sealed class RecoveryJob(ReplicaActor actor, IJournal journal, ISnapshotStore snapshots) : IBackgroundJob
    {
        private RecoveredState? _recovered;
        private Exception? _fault;

        public void Run()
        {
            PersistentGroup group = actor._hosted;
            _recovered = group.Recover(journal, snapshots, BirthRecorder.HasRun(group.Node, group.Stream));
        }

        public void Failed(Exception fault) => _fault = fault;

        public void RunOnLoop()
        {
            if (actor.IsOver)
            {
                _recovered?.State.Close();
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
                actor.OnRecovered(recovered, journal, snapshots);
            }
            else
            {
                actor._hosted.Fault = _fault;
                actor.End($"it could not be recovered: {_fault?.Message}",
                    mayReturn: _fault is SnapshotPluginException or JournalUnavailableException or StorageException);
                Context.Stop(actor._self);
            }
        }

        private string? SettingsConflict()
        {
            if (_fault is MissingSnapshotException && !actor._hosted.Reopener.IsReopening && actor._node.Manifest.HasSnapshotStoreChanged)
            {
                return $"The settings of the snapshot store have changed, and it lacks the snapshot of group '{actor._hosted.Name}'. "
                    + "Put the settings back, or copy the old store's contents first.";
            }

            return _fault is UnrecoverableReplicaException { IsCausedBySettings: true } or NotSupportedException ? _fault.Message : null;
        }
    }
}
