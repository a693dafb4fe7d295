using System.Collections.Immutable;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Platform;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// The nodes that this one knows, where their actor systems are, and which of them seem to be reachable: a hint for liveness, never a reason to believe
/// anything. Changed on the node's thread, while group loops are paused.
/// </summary>
internal sealed class NodeRoster : INodeDirectory
{
    private const int MaxFormerAddresses = 8;
    private static readonly TimeSpan RestAfterLoss = TimeSpan.FromMilliseconds(500);

    private readonly ExtendedActorSystem _system;
    private readonly SortedList<NodeId, Known> _nodes = [];
    private readonly SortedDictionary<NodeId, MonotonicTime> _down = [];

    private sealed record Known(ClusterNodeStatus Node, Address Address, IActorRef Actor);

    /// <param name="door">The actor of this node.</param>
    public NodeRoster(ExtendedActorSystem system, NodeId self, IActorRef door, IEnumerable<ClusterNodeStatus> nodes)
    {
        (_system, Self, Door) = (system, self, door);
        Frame = new FrameLimit(system);
        SystemName = $"{system.Provider.DefaultAddress}#{Random.Shared.NextInt64():x}";
        foreach (ClusterNodeStatus node in nodes)
        {
            Learn(node.Node, node.Name, node.Address);
        }
    }

    public NodeId Self { get; }

    public IActorRef Door { get; }

    public FrameLimit Frame { get; }

    public NodeLoad Load { get; } = new();

    /// <summary>This very actor system: its address, and what tells it from an earlier or another one there.</summary>
    public string SystemName { get; }

    public ImmutableArray<ClusterNodeStatus> Nodes { get; private set; } = [];

    /// <summary>The latest other addresses, as <c>host:port</c>, at which a system ran on this node's database.</summary>
    public ImmutableArray<string> FormerAddresses { get; private set; } = [];

    /// <param name="systems">The <see cref="SystemName"/> of each system that opened the database, oldest first.</param>
    public void SetPredecessors(IEnumerable<string> systems) =>
        FormerAddresses = [.. systems.Reverse().Select(name => name.Split('#')[0].Split('@')[^1]).Except([TextOf(Self)]).Take(MaxFormerAddresses)];

    public string TextOf(NodeId node) => _nodes.TryGetValue(node, out Known? known) ? known.Node.Address : "";

    public void Learn(NodeId node, string name, string address)
    {
        var news = new ClusterNodeStatus(node, name, address);
        if (node == default || (_nodes.TryGetValue(node, out Known? known) && (known.Node == news || node == Self)) || AddressOf(address) is not { } place)
        {
            return;
        }

        IActorRef actor = node == Self ? Door : _system.Provider.ResolveActorRef(new RootActorPath(place) / "user" / PhysicsNode.ActorName);
        _nodes[node] = new Known(news, place, actor);
        Nodes = [.. _nodes.Values.Select(listed => listed.Node)];
    }

    public void Forget(NodeId node)
    {
        _nodes.Remove(node);
        Nodes = Nodes.RemoveAll(listed => listed.Node == node);
    }

    /// <summary>The actor of a node; null when nobody has said where it is.</summary>
    public IActorRef? ActorOf(NodeId node) => _nodes.GetValueOrDefault(node)?.Actor;

    /// <summary>The node whose system has this address; <c>default</c> when none has.</summary>
    public NodeId Find(Address address)
    {
        if (address.HasLocalScope)
        {
            return Self;
        }

        for (int i = 0; i < _nodes.Count; i++)
        {
            if (AreSame(_nodes.GetValueAtIndex(i).Address, address))
            {
                return _nodes.GetKeyAtIndex(i);
            }
        }

        return default;
    }

    /// <summary>Whether <c>host:port</c> is where a system is.</summary>
    public bool IsAt(string text, Address address) => AddressOf(text) is { } place && AreSame(place, address);

    public bool IsUp(NodeId node) => !_down.ContainsKey(node);

    /// <summary>
    /// Whether a request may be sent there. A node whose connection was lost is left alone for a moment only: it may have come back, and would not say so to whom it
    /// does not know.
    /// </summary>
    public bool IsWorthAsking(NodeId node) => !_down.TryGetValue(node, out MonotonicTime lostAt) || BootClock.Read().Since(lostAt) >= RestAfterLoss;

    /// <summary>Takes a sign of life, or of the end of a connection.</summary>
    /// <returns>Whether it is news.</returns>
    public bool Note(NodeId node, bool isUp)
    {
        if (node == default || node == Self)
        {
            return false;
        }

        if (isUp)
        {
            return _down.Remove(node);
        }

        bool isNews = IsUp(node);
        _down[node] = BootClock.Read();
        return isNews;
    }

    /// <summary>Answers a request with its outcome, as this node.</summary>
    public void Refuse(IActorRef asker, RequestId request, ResponseOutcome outcome, string detail) =>
        asker.Tell(NodeResponse.Of(new ClientResponse { RequestId = request, Outcome = outcome, Detail = System.Text.Encoding.UTF8.GetBytes(detail) }), Door);

    private static bool AreSame(Address one, Address other) => one.Host == other.Host && one.Port == other.Port && one.System == other.System;

    private Address? AddressOf(string address)
    {
        int colon = address.LastIndexOf(':');
        Address own = _system.Provider.DefaultAddress;
        return colon > 0 && int.TryParse(address.AsSpan(colon + 1), System.Globalization.CultureInfo.InvariantCulture, out int port)
            ? new Address(own.Protocol, _system.Name, address[..colon], port)
            : null;
    }
}
