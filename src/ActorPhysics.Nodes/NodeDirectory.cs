using System.Collections.Immutable;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes;

/// <summary>
/// The known nodes: those of the settings, and those that the config group announced, which are stored. Clients are told the announced address. Where the
/// settings give another, either may be outdated, so the two are dialled in turn until the node answers. A removed node is unknown, even if the settings
/// list it. Used on the loop.
/// </summary>
internal sealed class NodeDirectory : INodeDirectory, ITimerTarget
{
    private static readonly TimeSpan TurnLength = TimeSpan.FromSeconds(2);

    private readonly SortedDictionary<NodeId, ClusterNodeStatus> _nodes = [];
    private readonly Dictionary<NodeId, string> _configured = [];
    private readonly Dictionary<NodeId, string> _dialled = [];
    private readonly HashSet<NodeId> _announcedInThisRun = [];
    private readonly SortedSet<NodeId> _removed = [];
    private readonly NodeCore _core;
    private bool _isAlternating;
    private (NodeId Node, string Address) _lastDuplicate;

    public NodeDirectory(NodeCore core)
    {
        _core = core;
        foreach (ClusterNodeSettings node in core.Options.Cluster.Nodes)
        {
            _configured[node.Id] = node.Address.ToString();
            _nodes[node.Id] = new ClusterNodeStatus(node.Id, node.Name, _configured[node.Id]);
        }

        foreach (ClusterNodeStatus node in core.Registry.Nodes.Values.Where(node => node.Node != core.Id))
        {
            if (NodeTombstone.IsAddress(node.Address))
            {
                Forget(node.Node);
            }
            else
            {
                _nodes[node.Node] = node;
            }
        }

        Nodes = [.. _nodes.Values];
    }

    public ImmutableArray<ClusterNodeStatus> Nodes { get; private set; }

    public IEnumerable<NodeId> Others => Nodes.Select(node => node.Node).Where(node => node != _core.Id);

    public IEnumerable<NodeId> Unlinked => Others.Where(peer => !_core.Ports.Network.IsConnected(peer));

    public bool Knows(NodeId node) => _nodes.ContainsKey(node);

    public bool IsRemoved(NodeId node) => _removed.Contains(node);

    public string TextOf(NodeId node) => _nodes.TryGetValue(node, out ClusterNodeStatus known) ? known.Address : "";

    /// <summary>Where the requester reaches a node; empty if that is unknown.</summary>
    public string TextOf(NodeId node, Requester? requester) => requester?.AddressOf(node) ?? TextOf(node);

    /// <summary>The address whose turn it is, unless <paramref name="hint"/> is news.</summary>
    public string DialAddressOf(NodeId node, string hint) => hint == TextOf(node) ? _dialled.GetValueOrDefault(node, hint) : hint;

    /// <summary>Begins to connect.</summary>
    /// <exception cref="TransportConfigurationException">An address in the settings cannot be used. An announced one is only logged.</exception>
    public void Open()
    {
        foreach (NodeId node in _removed)
        {
            _core.Ports.Network.RemovePeer(node);
        }

        foreach (NodeId node in Others)
        {
            Dial(node, CandidatesOf(node).First());
        }

        AlternateLater();
    }

    public void Learn(NodeId node, string name, string address)
    {
        var announced = new ClusterNodeStatus(node, name, address);
        bool isFirst = _announcedInThisRun.Add(node);
        if (NodeTombstone.IsAddress(address) && node != _core.Id && !IsRemoved(node))
        {
            Remove(announced);
            return;
        }

        // Port 0 is the placeholder of a node that is exchanging addresses with another.
        if (node == default || node == _core.Id || address.EndsWith(":0", StringComparison.Ordinal) || _nodes.GetValueOrDefault(node) == announced)
        {
            return;
        }

        bool hasMoved = TextOf(node) != address;
        _nodes[node] = announced;
        Nodes = [.. _nodes.Values];
        NodeLog.NodeLearned(_core.Logger, node.ToString(), name, address);
        Store(announced);
        if (_removed.Remove(node))
        {
            ConfirmWithLeader();
        }

        // The first announcement tells what the config group stored earlier, which may be older than the settings.
        if (hasMoved && !(isFirst && _configured.ContainsKey(node)))
        {
            Dial(node, address);
        }

        AlternateLater();
    }

    /// <summary>Settles on the one of a node's addresses from which it was heard. False if it was heard from neither.</summary>
    public bool TryConfirm(NodeId node, Func<string, bool> isSender)
    {
        if (node == _core.Id || CandidatesOf(node).FirstOrDefault(isSender) is not { } address)
        {
            return false;
        }

        Dial(node, address);
        return true;
    }

    /// <summary>Whether a process that introduces itself from this address has the id of a node that is alive elsewhere. That is logged.</summary>
    public bool IsDuplicate(NodeId node, string address)
    {
        bool isDuplicate = (node == _core.Id || _core.Ports.Network.IsConnected(node)) && !CandidatesOf(node).Contains(address);
        if (isDuplicate && _lastDuplicate != (node, address))
        {
            _lastDuplicate = (node, address);
            NodeLog.DuplicateNode(_core.Logger, node.ToString(), address, TextOf(node));
        }

        return isDuplicate;
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        foreach (NodeId node in Others.Where(node => !_core.Ports.Network.IsConnected(node)))
        {
            if (CandidatesOf(node).FirstOrDefault(address => address != _dialled.GetValueOrDefault(node) && address != TextOf(_core.Id) && _core.Ports.Network.MayTry(address)) is { } other)
            {
                Dial(node, other);
            }
        }

        _isAlternating = false;
        AlternateLater();
    }

    private void Remove(ClusterNodeStatus tombstone)
    {
        Forget(tombstone.Node);
        Nodes = [.. _nodes.Values];
        _core.Ports.Network.RemovePeer(tombstone.Node);
        NodeLog.NodeRemoved(_core.Logger, tombstone.Node.ToString());
        Store(tombstone);
        ConfirmWithLeader();
    }

    private void Forget(NodeId node)
    {
        _removed.Add(node);
        _nodes.Remove(node);
        _configured.Remove(node);
        _dialled.Remove(node);
    }

    /// <summary>A removal or a return may be old news, from a config replica that is catching up.</summary>
    private void ConfirmWithLeader() => _core.Reporter?.RefreshNodes();

    private void Store(ClusterNodeStatus node) => _core.RunBlocking(() => _core.Registry.Write(new NodeItem(node)), fault =>
    {
        if (fault is not null)
        {
            NodeLog.AddressNotNoted(_core.Logger, node.Node.ToString(), fault.Message);
        }
    });

    private IEnumerable<string> CandidatesOf(NodeId node) => new[] { _configured.GetValueOrDefault(node, ""), TextOf(node) }.Except([""]);

    private void AlternateLater()
    {
        if (!_isAlternating && Others.Any(node => CandidatesOf(node).Any(address => address != _dialled.GetValueOrDefault(node))))
        {
            _isAlternating = true;
            _core.Loop.SetTimer(_core.Loop.Now + TurnLength, this, tag: 0);
        }
    }

    private void Dial(NodeId node, string address)
    {
        _dialled[node] = address;
        try
        {
            _core.Ports.Network.AddPeer(_nodes[node] with { Address = address });
        }
        catch (TransportConfigurationException refusal) when (address != _configured.GetValueOrDefault(node))
        {
            NodeLog.AddressUnusable(_core.Logger, node.ToString(), address, refusal.Message);
        }
    }
}
