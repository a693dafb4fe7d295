using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Backup.Export;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Groups;

/// <summary>What the node asks of a replica of any kind, on the loop. No question has a default, so a new kind must answer each.</summary>
internal abstract class HostedReplica(NodeCore node, string name, JournalStreamId stream)
{
    public NodeCore Node { get; } = node;

    public string Name { get; } = name;

    public JournalStreamId Stream { get; } = stream;

    public GroupId Id => Stream.Group;

    /// <summary>Why the replica failed or halted; null while it runs.</summary>
    public string? StoppedBecause { get; set; }

    /// <summary>False if every member takes writes alone.</summary>
    public abstract bool NeedsLeader { get; }

    public abstract ReplicaFitness Fitness { get; }

    /// <summary>Whether a write of the replica waits for room in the journal.</summary>
    public abstract bool IsDiskFull { get; }

    /// <summary>The replica, if it leads: it hands over before the node stops. Null for a kind that does not.</summary>
    public abstract ReplicaActor? Leading { get; }

    /// <summary>Null while a backup has to get the state from other nodes.</summary>
    public abstract BackupSource? Backup { get; }

    public abstract DrainRule Drain { get; }

    /// <summary>Null if the next start replays no commands of an application.</summary>
    public abstract FinalSnapshotOffer? FinalSnapshot { get; }

    /// <summary>When the oldest undelivered effect was emitted, and since when the state differs from the peers'.</summary>
    public abstract (LogTime? Effect, LogTime? Divergence) Oldest { get; }

    /// <summary>The source of status, health and gauges. The local replica comes first. Null if the node is no longer a member.</summary>
    public abstract GroupStatus? Status(StatusOperation asked);

    /// <summary>Adds what the rules of this kind need for a diagnosis, beyond the status.</summary>
    public abstract NodeEvidence AddTo(NodeEvidence evidence, StatusOperation asked);

    /// <summary>Null if there is no state whose hash could be compared with the peers'.</summary>
    public abstract ReplicatedStateCapture? CaptureState();
}
