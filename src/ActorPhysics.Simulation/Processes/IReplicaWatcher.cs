using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Processes;

/// <summary>Sits on the ports of the replicas of a causal space or a Byzantine group, as <see cref="WatchedGroup"/> does for a line replica.</summary>
internal interface IReplicaWatcher
{
    bool Watches(GroupId group);

    /// <summary>Asked at every start of the node.</summary>
    NodePorts Adjust(SimulatedNode node, NodePorts ports);

    /// <summary>The replica is about to be recovered.</summary>
    void Opened(SimulatedNode node, AttachedReplica replica);

    /// <summary>The replica has stopped, and not for a failed journal.</summary>
    void Failed(SimulatedNode node, Exception fault);

    /// <returns>Whether the network is to carry the request.</returns>
    bool Sends(SimulatedNode node, NodeId to, in ClientRequest request);

    /// <param name="from"><c>default</c> for a client.</param>
    /// <returns>What sees the response as it leaves the node, or null.</returns>
    Action<ClientReply>? Receives(SimulatedNode node, NodeId from, in ClientRequest request) => null;

    void TurnBegins(SimulatedNode node)
    {
    }

    void TurnEnded(SimulatedNode node);
}
