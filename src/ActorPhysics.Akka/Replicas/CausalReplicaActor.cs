using ActorPhysics.Actors.Ports;
using ActorPhysics.Hosting.Causal;

namespace ActorPhysics.Akka.Replicas;

/// <summary>A replica of a causal space as a persistent actor. Each event in its journal is a batch of updates.</summary>
internal sealed class CausalReplicaActor(HostedCausalReplica replica, CausalStream stream, PersistentReplicas node) : FencedStreamActor(stream, node)
{
    protected override void OnOpened(IJournal journal, ISnapshotStore snapshots) => replica.Attach(Loop, journal, snapshots);

    protected override void OnEnded(string reason, bool mayReturn) => replica.Detach(reason, mayReturn);
}

internal sealed record CausalStream(string Name, JournalStreamId Stream) : IStreamOwner
{
    public ulong Incarnation { get; set; }

    public long LastMessage { get; set; }
}
