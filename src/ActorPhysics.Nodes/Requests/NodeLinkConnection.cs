using ActorPhysics.Client;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Runtime;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Requests;

/// <summary>Lets a client inside a node use that node's links, so that it needs no certificate, grant or socket of its own.</summary>
internal sealed class NodeLinkConnection : MessageConnection
{
    private readonly NodeCore _node;
    private readonly LoopQueue<Request> _requests;

    private NodeLinkConnection(ClientCore core, NodeLink link, NodeCore node)
        : base(core, link) => (_node, _requests) = (node, new LoopQueue<Request>(node.Loop, Send));

    private WorkThreads? AnswersOn { get; init; }

    /// <param name="node">Returns null while the node does not run.</param>
    /// <param name="answersOn">Where the client gets its answers; null for the node's loop.</param>
    public static ClientOptions OptionsFor(NodeOptions options, TimeProvider time, Func<NodeCore?> node, WorkThreads? answersOn = null) => new()
    {
        Nodes = [.. options.Cluster.Nodes.Select(each => new NodeAddress(each.Address.Host, each.Address.Port))],
        Cluster = GroupPlan.ClusterOf(options.Cluster),
        ConfigGroup = options.Config.Group,
        Clock = time,
        AttemptTimeout = TimeSpan.FromSeconds(2),
        MaxPendingRequests = 256 * 1024,
        MaxPendingBytes = 512L * 1024 * 1024,
        PrefersLeases = options.Protocol.Lease is { Enabled: true, ForStrongReads: true },
        Dialer = (core, link) => node() is { } running
            ? Task.FromResult(link.Attach(new NodeLinkConnection(core, link, running) { AnswersOn = answersOn }))
            : Task.FromException<NodeConnection>(new DialException("The node has not started.")),
    };

    public static ActorPhysicsClient Connect(NodeOptions options, TimeProvider time, Func<NodeCore?> node) =>
        new(new ClientCore(OptionsFor(options, time, node)));

    public static ValueTask CloseAsync(ActorPhysicsClient client) => client.GetCore().DisposeAsync();

    /// <summary>A quarter of a link's room stays free for the node's own requests.</summary>
    protected override bool HasRoomFor(int payloadBytes) => InFlight.Count <= _node.Options.Limits.MaxPendingRequestsPerConnection / 4 * 3;

    protected override void Write(PendingRequest request, in ClientRequest envelope) =>
        _requests.Add(new Request(
            envelope.RequestId, envelope.Group, envelope.Kind, request.EncodeOperation(), TimeSpan.FromMilliseconds(envelope.PatienceMs),
            envelope.Token.ToArray()));

    private void Send(Request request)
    {
        if (Node == default)
        {
            Node = _node.Directory.Nodes.FirstOrDefault(each => NodeAddress.TryParse(each.Address, out NodeAddress? address) && address == Link.Address).Node;
        }

        if (Node == default && _node.Directory.Nodes.Length == 1)
        {
            // A single Akka.NET node needs no usable address.
            Node = _node.Id;
        }

        if (Node == default)
        {
            OnAnswer(request.Id, PeerAnswer.Failed(ResponseOutcome.Unavailable, "no node is known at this address"));
        }
        else
        {
            _node.Requests.Ask(
                Node, request.Group, request.Kind, request.Operation, request.Timeout, answer => OnAnswer(request.Id, answer), isCounted: false,
                request.Token);
        }
    }

    private void OnAnswer(RequestId request, PeerAnswer answer)
    {
        if (AnswersOn is { } thread)
        {
            DeliverOn(thread, request, answer);
        }
        else
        {
            Deliver(request, answer);
        }
    }

    private void DeliverOn(WorkThreads thread, RequestId request, PeerAnswer answer) => thread.Run(() => Deliver(request, answer));

    private void Deliver(RequestId request, PeerAnswer answer) => Receive(answer.ToResponse() with { RequestId = request }, answer.Proof);

    private readonly record struct Request(RequestId Id, GroupId Group, RequestKind Kind, byte[] Operation, TimeSpan Timeout, byte[] Token);
}
