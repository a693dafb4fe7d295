using ActorPhysics.Akka.Clients;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using Akka.Actor;

namespace ActorPhysics.Akka.Nodes;

/// <summary>What this system's client has for a node. The sender is its <see cref="LinkActor"/>.</summary>
internal sealed record OutgoingRequests(IActorRef Node, ulong Link, RequestBatch Batch, int Bytes) : INoSerializationVerificationNeeded, global::Akka.Event.IDeadLetterSuppression;

/// <summary>Lets clients' requests and their responses share the messages that two nodes exchange anyway. Used on the node's thread.</summary>
internal sealed class PeerCalls(ExtendedActorSystem system, NodeRoster roster, PeerOutbox outbox)
{
    // Longer answers go to the asker itself, so that its window holds them back.
    private const int SmallAnswerBytes = 1024;

    private readonly Dictionary<ulong, IActorRef> _ownLinks = [];
    private readonly Dictionary<NodeId, (ulong Link, IActorRef Actor)> _askers = [];

    public void Send(OutgoingRequests outgoing, IActorRef linkActor)
    {
        (IActorRef node, ulong link, RequestBatch batch, int bytes) = outgoing;
        _ownLinks[link] = linkActor;
        if (!outbox.TrySend(roster.Find(node.Path.Address), new PeerCall(link, batch.Requests, Responses: null), bytes))
        {
            node.Tell(batch.Requests is [var only] ? new NodeRequest(default, batch.Group, only, batch.Cluster) : batch, linkActor);
        }
    }

    /// <summary>The actor in another system that a call names.</summary>
    public IActorRef AskerOf(Address sender, ulong link)
    {
        NodeId node = roster.Find(sender);
        if (!_askers.TryGetValue(node, out (ulong Link, IActorRef Actor) asker) || asker.Link != link || asker.Actor.Path.Address != sender)
        {
            _askers[node] = asker = (link, system.Provider.ResolveActorRef(new RootActorPath(sender) / "system" / LinkActor.NameOf(link)));
        }

        return asker.Actor;
    }

    public void Respond(IActorRef asker, ResponseBatch batch, int bytes)
    {
        NodeId node = roster.Find(asker.Path.Address);
        bool cameInBatch = _askers.TryGetValue(node, out (ulong Link, IActorRef Actor) known) && known.Actor.Equals(asker);
        if (!cameInBatch || bytes > SmallAnswerBytes * batch.Responses.Length || !outbox.TrySend(node, new PeerCall(known.Link, [], batch), bytes))
        {
            asker.Tell(batch.Responses is [var only] ? only : batch, roster.Door);
        }
    }

    /// <summary>Drops responses for an earlier system at this address.</summary>
    public void Deliver(ulong link, ResponseBatch responses) => _ownLinks.GetValueOrDefault(link)?.Tell(responses, ActorRefs.NoSender);
}
