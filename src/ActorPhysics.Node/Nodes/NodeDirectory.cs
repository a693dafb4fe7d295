using System.Collections.Immutable;
using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Transport;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>The known nodes: those of the settings, and those that the config group announced, which are stored and take precedence. Used on the loop.</summary>
internal sealed class NodeDirectory : INodeDirectory
{
    private readonly SortedDictionary<NodeId, ClusterNodeStatus> _nodes = [];
    private readonly NodeCore _core;

    public NodeDirectory(NodeCore core)
    {
        _core = core;
        IEnumerable<ClusterNodeStatus> configured = core.Options.Cluster.Nodes.Select(node => new ClusterNodeStatus(node.Id, node.Name, node.Address.ToString()));
        foreach (ClusterNodeStatus node in configured.Concat(core.Registry.Nodes.Values.Where(node => node.Node != core.Id)))
        {
            _nodes[node.Node] = node;
        }

        Nodes = [.. _nodes.Values];
    }

    public ImmutableArray<ClusterNodeStatus> Nodes { get; private set; }

    public IEnumerable<NodeId> Others => Nodes.Select(node => node.Node).Where(node => node != _core.Id);

    public bool Knows(NodeId node) => _nodes.ContainsKey(node);

    public string TextOf(NodeId node) => _nodes.TryGetValue(node, out ClusterNodeStatus known) ? known.Address : "";

    /// <summary>Where the requester reaches a node; empty if that is unknown.</summary>
    public string TextOf(NodeId node, Requester? requester) => requester?.AddressOf(node) ?? TextOf(node);

    /// <summary>Begins to connect.</summary>
    /// <exception cref="TransportConfigurationException">An address in the settings cannot be used. An announced one is only logged.</exception>
    public void Open()
    {
        foreach (NodeId node in Others)
        {
            Connect(_nodes[node], isAnnounced: _core.Registry.Nodes.ContainsKey(node));
        }
    }

    public void Learn(NodeId node, string name, string address)
    {
        var announced = new ClusterNodeStatus(node, name, address);
        if (node == default || node == _core.Id || _nodes.GetValueOrDefault(node) == announced)
        {
            return;
        }

        bool hasMoved = TextOf(node) != address;
        _nodes[node] = announced;
        Nodes = [.. _nodes.Values];
        NodeLog.NodeLearned(_core.Logger, node.ToString(), name, address);
        _core.RunBlocking(() => _core.Registry.Write(new NodeItem(announced)), fault =>
        {
            if (fault is not null)
            {
                NodeLog.AddressNotNoted(_core.Logger, node.ToString(), fault.Message);
            }
        });
        if (hasMoved)
        {
            Connect(announced, isAnnounced: true);
        }
    }

    private void Connect(ClusterNodeStatus node, bool isAnnounced)
    {
        try
        {
            _core.Ports.Network.AddPeer(node);
        }
        catch (TransportConfigurationException refusal) when (isAnnounced)
        {
            NodeLog.AddressUnusable(_core.Logger, node.Node.ToString(), node.Address, refusal.Message);
        }
    }
}
