using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Simulation.Spaces.Entities;

namespace ActorPhysics.Simulation.Processes;

/// <summary>What a <see cref="SimulatedCluster"/> needs from the run that uses it.</summary>
internal interface IClusterRun
{
    StateMachineRegistry Machines { get; }

    /// <summary>Null if the nodes run no entities.</summary>
    EntityWorkload? Entities => null;

    /// <summary>Asked at every start of the node.</summary>
    NodeOptions SettingsOf(SimulatedNode node);

    /// <summary>Called before a process loads its replicas.</summary>
    void Prepare(NodeCore node)
    {
    }

    /// <summary>The group whose monitors watch a replica that a node is about to load.</summary>
    SimulatedGroup GroupOf(GroupOrigin origin);

    /// <summary>The replica has applied entries.</summary>
    void Applied(SimulatedReplica replica);

    /// <summary>The node has stopped the replica, or has restarted without it.</summary>
    void Dropped(SimulatedReplica replica)
    {
    }

    /// <summary>Something outside the replicas threw.</summary>
    void Faulted(Exception fault);

    /// <summary>The process must end, because its journal failed.</summary>
    void GaveUp(SimulatedNode node);
}
