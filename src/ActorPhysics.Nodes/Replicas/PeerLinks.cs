using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Protocol.Line.Inputs;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Tells a replica which of its peers can be reached, from what the host says of their nodes.</summary>
internal sealed class PeerLinks(ReplicaEngine engine, ReplicaId self, IEventLoop loop)
{
    private readonly SortedSet<NodeId> _unreachable = [];
    private GroupConfiguration _members = engine.Configurations.Newest;

    /// <summary>Call at the end of each batch. What was heard of a node before one of its replicas became a member holds for that member too.</summary>
    public void Review()
    {
        if (ReferenceEquals(engine.Configurations.Newest, _members))
        {
            return;
        }

        GroupConfiguration former = _members;
        _members = engine.Configurations.Newest;
        foreach (Member member in _members.Members)
        {
            if (member.Replica != self && _unreachable.Contains(member.Node) && former.Find(member.Replica) is null)
            {
                engine.Step(new PeerDisconnected(loop.Now, member.Replica));
            }
        }

        engine.Dispatch();
    }

    public void OnLink(PeerLinkMail link)
    {
        if (link.Connected)
        {
            _unreachable.Remove(link.Node);
        }
        else
        {
            _unreachable.Add(link.Node);
        }

        foreach (ReplicaId peer in ReplicasOn(link.Node))
        {
            if (!link.Connected)
            {
                engine.Admission.Forget(peer);
            }

            engine.Step(link.Connected ? new PeerConnected(loop.Now, peer) : new PeerDisconnected(loop.Now, peer));
        }
    }

    // While a lost member is replaced, its node is listed twice.
    public IEnumerable<ReplicaId> ReplicasOn(NodeId node) =>
        engine.Configurations.Newest.Members.Where(member => member.Node == node).Select(member => member.Replica);
}
