using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Akka.Nodes;

/// <summary>Where a node serves the client protocol; empty if it does not.</summary>
/// <param name="LinkRun">The node's run if it wants a <see cref="DirectLink"/> there.</param>
internal sealed record ClientAddress(string Address, bool WantsReply, ProcessRun LinkRun = default) : IPhysicsMessage;

/// <summary>
/// The client addresses of the nodes, for redirects and status. A node that serves clients announces its own to every other node until that one has replied,
/// so each node's settings name only its own.
/// </summary>
internal sealed class ClientAddresses(IEventLoop loop, NodeRoster roster) : ITimerTarget
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<NodeId, string> _addresses = [];
    private readonly HashSet<NodeId> _informed = [];
    private ProcessRun _linkRun;

    public string Of(NodeId node) => _addresses.GetValueOrDefault(node, "");

    public void Announce(string own, ProcessRun linkRun)
    {
        _linkRun = linkRun;
        _addresses[roster.Self] = own;
        _informed.Add(roster.Self);
        TimerFired(default, 0);
    }

    public void OnAnnouncement(NodeId from, ClientAddress announced)
    {
        _addresses[from] = announced.Address;
        if (announced.WantsReply)
        {
            Send(from, wantsReply: false);
        }
        else
        {
            _informed.Add(from);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        loop.SetTimer(loop.Now + RetryInterval, this, tag: 0);
        foreach (ClusterNodeStatus node in roster.Nodes.Where(node => !_informed.Contains(node.Node)))
        {
            Send(node.Node, wantsReply: true);
        }
    }

    private void Send(NodeId node, bool wantsReply) => roster.ActorOf(node)?.Tell(new ClientAddress(Of(roster.Self), wantsReply, _linkRun), roster.Door);
}
