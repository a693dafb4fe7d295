using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.Levels;

/// <summary>Ends a request. The response's request id is not set.</summary>
internal delegate void Responder(RequestToken request, in ClientResponse response, ReadOnlyMemory<byte> proof);

/// <summary>What <see cref="LevelRequests"/> needs of a node, real or simulated.</summary>
/// <param name="Find">The node's replica of a group, or null.</param>
internal sealed record LevelHost(
    ClusterId Cluster, NodeId Node, IEventLoop Loop, INodeRequests Requests, IRandomSource Random, Func<GroupId, ReplicaActor?> Find, Responder Respond, int MaxCommandBytes)
{
    public void Refuse(RequestToken request, ResponseOutcome outcome, string detail) =>
        Respond(request, new ClientResponse { Outcome = outcome, Detail = Encoding.UTF8.GetBytes(detail) }, default);

    public void After(TimeSpan delay, Action action) => Loop.SetTimer(Loop.Now + delay, new Callback(action), tag: 0);

    private sealed class Callback(Action action) : ITimerTarget
    {
        public void TimerFired(TimerHandle timer, ulong tag) => action();
    }
}
