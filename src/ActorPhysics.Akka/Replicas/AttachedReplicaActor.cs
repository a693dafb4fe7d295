using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Akka.Replicas;

/// <summary>One run of an <see cref="AttachedReplica"/> as a persistent actor.</summary>
internal sealed class AttachedReplicaActor(AttachedReplica replica, AttachedStream stream, int run, PersistentReplicas node) : FencedStreamActor(stream, node)
{
    private readonly AttachedStream _stream = stream;

    protected override bool OutlivesItsJournal => true;

    protected override void OnOpened(IJournal journal, ISnapshotStore snapshots) => replica.Attach(Loop, journal, snapshots);

    protected override void OnEnded(string reason, bool mayReturn)
    {
        // With a short restart pause, the next run may have begun before this actor stops.
        if (_stream.Run == run)
        {
            replica.Detach(reason, mayReturn);
        }
    }
}

internal sealed record AttachedStream(string Name, JournalStreamId Stream) : IStreamOwner
{
    public int Run { get; set; }

    public ulong Incarnation { get; set; }

    public long LastMessage { get; set; }
}
