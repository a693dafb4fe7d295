using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Effects;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Replicas.Tests.Runtime;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Nodes;

/// <summary>The cores of three nodes without replicas, on a clock and links that the test drives. Nodes are numbered from 1.</summary>
internal sealed class SteppedNodes : IDisposable
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);

    private readonly ManualLoop _loop = new();
    private readonly NodeCore[] _cores;
    private readonly Dictionary<(int From, int To), Peer> _peers = [];
    private readonly List<(int From, int To, Action Deliver)> _underWay = [];

    public SteppedNodes() => _cores = [.. Enumerable.Range(1, 3).Select(Create)];

    public RecordingLogger Log { get; } = new();

    /// <summary>Whether what one node sends to another waits.</summary>
    public Func<int, int, bool> Holds { get; set; } = (_, _) => false;

    /// <summary>Whether one node knows that it has no connection with another.</summary>
    public Func<int, int, bool> IsClosed { get; set; } = (_, _) => false;

    /// <summary>A node that reads a relay as a release does that has no such kind.</summary>
    public int Older { get; set; }

    public NodeCore this[int node] => _cores[node - 1];

    public void Run(TimeSpan time)
    {
        for (TimeSpan passed = default; passed < time; passed += Step)
        {
            _loop.Advance(Step);
            while (_underWay.FindIndex(message => !Holds(message.From, message.To)) is var next and >= 0)
            {
                Action deliver = _underWay[next].Deliver;
                _underWay.RemoveAt(next);
                deliver();
                _loop.RunUntilIdle();
            }
        }

        Assert.Empty(_loop.Faults);
    }

    public void Dispose() => Array.ForEach(_cores, core => core.Dispose());

    private NodeCore Create(int node)
    {
        NodeOptions options = NodeOptions.FromText(
            $$"""
            actorphysics {
              cluster { id = test, nodes = [ {{string.Join(", ", Enumerable.Range(1, 3).Select(each => $"{{ id = {each}, name = n{each}, address = \"127.0.0.1:{each}\" }}"))}} ] }
              node { id = {{node}}, data-dir = unused }
            }
            """,
            $"n{node}");
        var ports = new NodePorts(_loop, _loop, Worker: null!, new Links(this, node), Replicas: null!, new EmptyRegistry(), TimeProvider.System, Log);
        return new NodeCore(options, NodeCore.NewRun(options), StateMachineRegistry.WithBuiltIns(), new EffectDeliverers(), new EffectDeliverers(), ports);
    }

    private void Receive(int from, int to, byte[] bytes)
    {
        if (!_peers.TryGetValue((from, to), out Peer? peer))
        {
            this[to].Router.Admit(_peers[(from, to)] = peer = new Peer(this, from, to));
        }

        Assert.True(ClientRequest.TryRead(bytes, out ClientRequest request));
        this[to].Router.Accept(peer, to == Older && request.Kind == RequestKind.Relay ? request with { Kind = RequestKind.Unknown } : request);
    }

    private sealed class Links(SteppedNodes nodes, int self) : INodeNetwork
    {
        public bool IsConnected(NodeId node) => !nodes.IsClosed(self, (int)node.Value);

        public SendResult TrySend(NodeId node, in ClientRequest request)
        {
            if (!IsConnected(node))
            {
                return SendResult.Closed;
            }

            (int to, byte[] bytes) = ((int)node.Value, ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(request));
            nodes._underWay.Add((self, to, () => nodes.Receive(self, to, bytes)));
            return SendResult.Accepted;
        }

        public void AddPeer(ClusterNodeStatus node) => throw new NotSupportedException();

        public bool TryIntroduce(NodeId node, string address, byte[] report, TimeSpan timeout, Action<PeerAnswer> answer) => throw new NotSupportedException();
    }

    private sealed class Peer(SteppedNodes nodes, int from, int to) : Requester
    {
        public override NodeId Node => nodes[from].Id;

        public override void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default)
        {
            (RequestId id, ResponseOutcome outcome, byte[] result, byte[] detail) = (response.RequestId, response.Outcome, response.Result.ToArray(), response.Detail.ToArray());
            nodes._underWay.Add((to, from, () => nodes[from].Requests.OnResponse(nodes[to].Id, new ClientResponse { RequestId = id, Outcome = outcome, Result = result, Detail = detail }, proof)));
        }
    }

    private sealed class EmptyRegistry : ReplicaRegistry
    {
        protected override void Store(IReadOnlyList<RegistryItem> changes, IEnumerable<IEnumerable<RegistryItem>> all) => throw new NotSupportedException();
    }
}
