using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Client.Routing;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Clients;

/// <summary>The shipped client's connection to a simulated node. It sends a share of the requests to a random node, so that deposed leaders are asked too.</summary>
internal sealed class SimulatedConnection(ClientProcess process, NodeLink link, int misdirectedPercent, SeededRandom random) : MessageConnection(process.Client.GetCore(), link)
{
    // Misdirected requests that are not answered yet.
    private readonly HashSet<RequestId> _misdirected = [];

    public override bool IsLossy => !process.Network.IsReliable;

    protected override void Write(PendingRequest request, in ClientRequest envelope)
    {
        (RequestId id, RequestKind kind, bool isCallers) = (envelope.RequestId, request.Kind, !request.IsInternal);
        if (isCallers && !process.IsDead)
        {
            process.Sending?.Invoke(request);
        }

        if (process.IsDead)
        {
            return;
        }

        ClientNetwork network = process.Network;
        SimulatedNode meant = network.Cluster[SimulatedSettings.NodeAt(Link.Address.Host)];
        SimulatedNode node = network.Misdirects && random.Below(100) < MisdirectedPercentOf(request) ? random.Pick([.. network.Cluster.Nodes]) : meant;
        if (kind != RequestKind.Status)
        {
            string what = kind == RequestKind.Read ? $"{request.ReadLevel.Level}" : kind == RequestKind.Command ? $"{request.CommandKind}" : "";
            network.Trace?.Note($"{Core.Options.Name} asks {node.Node}{(node == meant ? "" : $" in place of {meant.Node}")}, try {request.Attempts + 1}: {kind} {what} in {request.Group}");
        }

        if (node != meant && !IsLossy)
        {
            _misdirected.Add(id);
            WatchMisdirected(id, node);
        }

        network.Ask(node, envelope with { Operation = request.EncodeOperation() }, reply =>
        {
            _misdirected.Remove(id);
            if (isCallers && !process.IsDead && reply is not null)
            {
                process.Receiving?.Invoke(kind, reply.Read().Outcome);
            }

            Deliver(id, reply);
        });
    }

    /// <summary>
    /// A reliable connection to a node that answers loses no request, so the client never repeats one on it. A request that went astray to a paused node would be
    /// such a loss. It ends with an unknown outcome, as behind a proxy.
    /// </summary>
    private void WatchMisdirected(RequestId id, SimulatedNode node) => process.Network.Events.Plan(process.Network.Events.Now + Core.Options.AttemptTimeout, () =>
    {
        if (node.IsPaused && _misdirected.Remove(id))
        {
            Deliver(id, ClientReply.Of(ResponseOutcome.Unknown));
        }
        else if (_misdirected.Contains(id))
        {
            WatchMisdirected(id, node);
        }
    });

    /// <summary>Only commands, calls and reads may go astray: the other requests are about the node that is asked.</summary>
    private int MisdirectedPercentOf(PendingRequest request) =>
        request.Kind is not (RequestKind.Command or RequestKind.Entity or RequestKind.Read) ? 0
        : request.ReadLevel.IsSnapshot ? 50
        : request is { CausalSession: not null } or { ReadLevel.Level: ConsistencyLevel.BoundedStaleness } ? (request.RouteKind == RouteKind.AnyReplica ? 50 : 0)
        : misdirectedPercent;

    private void Deliver(RequestId id, ClientReply? reply)
    {
        if (process.IsDead)
        {
            return;
        }

        if (reply is null)
        {
            Close("The node's process ended.");
        }
        else
        {
            Receive(reply.Read() with { RequestId = id }, reply.Proof);
        }
    }
}
