using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Network;

/// <summary>The connections between nodes: who is cut off from whom, and who hears that a connection broke or was made.</summary>
internal sealed class NodeLinks(EventQueue events, IReadOnlyList<SimulatedNode> nodes, SimulatedNetwork network)
{
    private static readonly TimeSpan NoticeDelay = TimeSpan.FromMilliseconds(5);

    // A connection on which one end hears nothing for so long is taken for dead, and both ends hear of that (the transport's idle time-out).
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(3);

    // Nodes that heard that their connection broke and not yet that it is made again; sorted, so that they hear it in the same order in every run.
    private readonly SortedSet<(int A, int B)> _toldDown = [];

    /// <summary>Whether two nodes take their connection for one that stands; a link that is cut need not have been noticed.</summary>
    public bool AreConnected(SimulatedNode a, SimulatedNode b) => AreAcquainted(a, b) && !_toldDown.Contains(PairOf(a.Index, b.Index));

    /// <summary>A process has learned of a peer. They connect if the peer knows it too, as soon as the link allows.</summary>
    public void Dial(SimulatedNode from, SimulatedNode to)
    {
        if (network.IsCut(from.Index, to.Index) || network.IsCut(to.Index, from.Index))
        {
            _toldDown.Add(PairOf(from.Index, to.Index));
        }
        else
        {
            Connect(from, to);
        }
    }

    /// <summary>A process has died, and its peers hear that their connections broke.</summary>
    public void Ended(SimulatedNode node)
    {
        foreach (SimulatedNode other in nodes.Where(other => other != node))
        {
            Tell(other, node, up: false);
        }
    }

    /// <summary>The connection between two nodes breaks and is made again soon.</summary>
    public void Break(int a, int b)
    {
        Die(a, b);
        events.Plan(events.Now + (NoticeDelay * 3), () => Reconnect(a, b));
    }

    /// <summary>Half of a connection is dead, and so is all of it once somebody has heard nothing for too long.</summary>
    public void NoticeInTime(int from, int to) => events.Plan(events.Now + IdleTimeout, () =>
    {
        if (network.IsCut(from, to) && !_toldDown.Contains(PairOf(from, to)))
        {
            Die(from, to);
        }
    });

    /// <returns>The links that were cut, each way by itself.</returns>
    public IReadOnlyList<(int From, int To)> Cut(Partition partition)
    {
        var cut = new List<(int From, int To)>();
        for (int from = 0; from < nodes.Count; from++)
        {
            for (int to = 0; to < nodes.Count; to++)
            {
                bool forward = (partition.From & (1 << from)) != 0 && (partition.To & (1 << to)) != 0;
                bool backward = partition.BothWays && (partition.From & (1 << to)) != 0 && (partition.To & (1 << from)) != 0;
                if (from != to && (forward || backward))
                {
                    network.Cut(from, to);
                    cut.Add((from, to));
                    Notice(partition, from, to);
                }
            }
        }

        return cut;
    }

    public void Mend(IReadOnlyList<(int From, int To)> cut)
    {
        foreach ((int from, int to) in cut)
        {
            network.Mend(from, to);
            Reconnect(from, to);
        }
    }

    /// <summary>The network is healed: every connection that broke is made again, unless its link was cut anew.</summary>
    public void Healed()
    {
        foreach ((int a, int b) in _toldDown.ToArray())
        {
            Reconnect(a, b);
        }
    }

    private static bool AreAcquainted(SimulatedNode a, SimulatedNode b) => a.Process?.Network.Knows(b.Node) == true && b.Process?.Network.Knows(a.Node) == true;

    private static (int A, int B) PairOf(int one, int other) => (Math.Min(one, other), Math.Max(one, other));

    private void Notice(Partition partition, int from, int to)
    {
        if (partition.Noticed)
        {
            Die(from, to);
        }
        else
        {
            NoticeInTime(from, to);
        }
    }

    private void Die(int from, int to)
    {
        network.Reset(from, to);
        _toldDown.Add(PairOf(from, to));
        Tell(nodes[from], nodes[to], up: false);
        Tell(nodes[to], nodes[from], up: false);
    }

    private void Reconnect(int a, int b)
    {
        if (!network.IsCut(a, b) && !network.IsCut(b, a) && _toldDown.Remove(PairOf(a, b)))
        {
            Connect(nodes[a], nodes[b]);
        }
    }

    private void Connect(SimulatedNode a, SimulatedNode b)
    {
        if (AreConnected(a, b))
        {
            Tell(a, b, up: true);
            Tell(b, a, up: true);
        }
    }

    private void Tell(SimulatedNode self, SimulatedNode peer, bool up)
    {
        if (self.Process is { } process)
        {
            events.Plan(events.Now + NoticeDelay, () => process.Act(() => process.Network.OnLinkChanged(peer.Node, up)));
        }
    }
}
