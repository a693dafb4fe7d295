using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Storage;

namespace ActorPhysics.Simulation.Processes;

/// <summary>A replica on a simulated node, over all the node's processes.</summary>
internal sealed class SimulatedReplica
{
    public SimulatedReplica(SimulatedNode node, SimulatedGroup group, ReplicaId id)
    {
        (Node, Group, Stream) = (node, group, new JournalStreamId(group.Founding.Group, id));
        Disk = node.Disk.Of(Stream);
        Disk.Watcher = Subject = new Subject(group.Observatory, id, node.Index) { Disk = Disk };
    }

    public SimulatedGroup Group { get; }
    public SimulatedNode Node { get; }
    public JournalStreamId Stream { get; }
    public Subject Subject { get; }
    public SimulatedDisk Disk { get; }

    /// <summary>Null while it does not run.</summary>
    public ReplicaActor? Actor => Subject.Actor;
}
