using ActorPhysics.Akka.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using Akka.Actor;
using Akka.Cluster;
using Akka.Remote;

namespace ActorPhysics.Akka.Nodes;

/// <summary>Follows associations, membership and reachability. They are hints: they hasten elections and retries, and decide nothing.</summary>
internal sealed class LinkMonitor(NodeRoster roster, PeerOutbox outbox, Func<NodeCore?> core)
{
    /// <summary>The link actors of this system's client.</summary>
    public HashSet<IActorRef> Listeners { get; } = [];

    public void Hear(object message)
    {
        switch (message)
        {
            case AssociationEvent association:
                Note(roster.Find(association.RemoteAddress), isUp: association is AssociatedEvent);
                break;
            case ClusterEvent.IReachabilityEvent reachability:
                Note(roster.Find(((ClusterEvent.ReachabilityEvent)reachability).Member.Address), isUp: reachability is ClusterEvent.ReachableMember);
                break;
            case ClusterEvent.IMemberEvent member and (ClusterEvent.MemberUp or ClusterEvent.MemberRemoved):
                Note(roster.Find(member.Member.Address), isUp: member is ClusterEvent.MemberUp);
                break;
            default:
                break;
        }
    }

    public void Note(NodeId node, bool isUp)
    {
        if (isUp && roster.IsUp(node))
        {
            return;
        }

        core()?.Loops?.Pause();
        bool wasWorthAsking = roster.IsWorthAsking(node);
        bool isNews = roster.Note(node, isUp);
        if (!isNews && (isUp || !wasWorthAsking || node == default))
        {
            return;
        }

        if (isUp)
        {
            core()?.OnPeerConnected(node);
        }
        else
        {
            outbox.NotePeer(node, takesBatches: false);

            // Requests that probed a node known to be down are lost too, but its replicas need not hear of it again.
            const string Reason = "Akka.Remote cannot reach it";
            core()?.Requests.OnLinkLost(node, Reason);
            core()?.Control?.Doubt(node);
            if (isNews)
            {
                core()?.OnPeerDisconnected(node, Reason);
            }
        }

        TellListeners(node, isUp);
    }

    /// <summary>
    /// Akka's events name only an address, so the end of a node's former system can be reported after its successor has connected. A successor
    /// without replicas sends nothing but requests. It is probed, because a request shows only one direction of the link.
    /// </summary>
    public void OnRequest(NodeId node)
    {
        if (IsDownForAWhile(node) && core() is { } own)
        {
            own.Loops?.Pause();
            own.Requests.Detours.Suspect(node);
        }
    }

    public void OnResponse(NodeId node)
    {
        if (IsDownForAWhile(node))
        {
            Note(node, isUp: true);
        }
    }

    /// <summary>The direct link broke. Replicas and clients retry as after a reconnect, and nobody takes the node for dead.</summary>
    public void OnMessagesLost(NodeId node)
    {
        if (roster.ActorOf(node) is not null && roster.IsUp(node))
        {
            core()?.Requests.OnLinkLost(node, "the direct link broke");
            core()?.OnPeerConnected(node);
            TellListeners(node, isUp: false);
        }
    }

    /// <summary>Just after a loss, a message may be the last of a system that has ended.</summary>
    private bool IsDownForAWhile(NodeId node) => !roster.IsUp(node) && roster.IsWorthAsking(node);

    private void TellListeners(NodeId node, bool isUp)
    {
        foreach (IActorRef listener in Listeners)
        {
            listener.Tell(new LinkNews(node, isUp));
        }
    }
}
