using ActorPhysics.Nodes.Access;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Requests;

/// <summary>Answers a request, at once or later. It runs on the node's loop while the group loops are paused.</summary>
internal delegate void RequestHandler(NodeCore node, Requester requester, in ClientRequest request, RequestToken token);

/// <summary>Handles a request for a group whose replica runs here, and may be halted. Returns null if it took the request.</summary>
internal delegate RequestRefusal? ReplicaHandler(HostedGroup group, Requester requester, in ClientRequest request, RequestToken token);

/// <summary>One kind of request in the <see cref="RequestTable"/>.</summary>
/// <param name="Access">The role that a client needs, if the cluster has grants.</param>
/// <param name="NodesOnly">Whether clients are refused also without grants.</param>
/// <param name="WaitsIfLarge">Whether a large one waits for room in its group's window.</param>
/// <param name="IsRead">Whether an operation changes nothing, so that <see cref="FlowControl"/> may drop its answer and run it again.</param>
/// <param name="ServesByzantine">Whether it may name a Byzantine group. Most requests would trust a single member.</param>
internal sealed record RequestRow(
    RequestKind Kind, AccessRule Access, RequestHandler Handle,
    bool NodesOnly = false, bool WaitsIfLarge = false, Func<ReadOnlySpan<byte>, bool>? IsRead = null, bool ServesByzantine = false);
