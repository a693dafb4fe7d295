using ActorPhysics.Actors.Ports;
using ActorPhysics.Hosting.Nodes;

namespace ActorPhysics.Akka.Replicas;

/// <summary>A replica of a causal space or a Byzantine group as a persistent actor.</summary>
internal sealed class AttachedReplicaActor(IAttachedReplica replica, AttachedStream stream, PersistentReplicas node) : FencedStreamActor(stream, node)
{
    protected override bool OutlivesItsJournal => true;

    protected override void OnOpened(IJournal journal, ISnapshotStore snapshots) => replica.Attach(Loop, journal, snapshots);

    protected override void OnEnded(string reason, bool mayReturn) => replica.Detach(reason, mayReturn);
}

internal sealed record AttachedStream(string Name, JournalStreamId Stream) : IStreamOwner
{
    public ulong Incarnation { get; set; }

    public long LastMessage { get; set; }
}
