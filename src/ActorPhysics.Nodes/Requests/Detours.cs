using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Requests;

/// <summary>
/// Finds a third node through which a peer answers while the link to it is down, by the indirect probe of SWIM (Das, Gupta and Motivala, 2002). A peer that
/// answers no way gets no detour. Used on the loop. See docs/design/broken-links.md.
/// </summary>
internal sealed class Detours(NodeCore node) : ITimerTarget
{
    private const int NeighboursAsked = 2;

    private readonly Dictionary<NodeId, Peer> _peers = [];

    /// <summary>How long a peer may be silent before it is probed, and how long a probe may take.</summary>
    private TimeSpan Patience => node.Options.Protocol.ElectionTimeout.Min;

    /// <summary>The node through which requests to the peer go; <c>default</c> if they go directly. It also has the link probed if that is due.</summary>
    public NodeId ViaOf(NodeId peer)
    {
        Peer known = PeerOf(peer);
        known.Via = known.Via != default && node.Ports.Network.IsConnected(known.Via) ? known.Via : default;
        if (known.Via != default || !node.Ports.Network.IsConnected(peer))
        {
            Probe(known);
        }
        else if (!known.IsWatched)
        {
            Watch(known);
        }

        return known.Via;
    }

    /// <summary>Somebody else in this process waits for the peer in vain.</summary>
    public void Suspect(NodeId peer) => Probe(PeerOf(peer));

    /// <summary>The peer has answered over the direct link.</summary>
    public void OnHeard(NodeId peer)
    {
        if (_peers.TryGetValue(peer, out Peer? known))
        {
            if (known.Via != default)
            {
                NodeLog.DetourEnded(node.Logger, peer.ToString());
            }

            (known.Via, known.Answers) = (default, known.Answers + 1);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        Peer peer = _peers[new NodeId(tag)];
        peer.IsWatched = false;
        if (node.Requests.IsWaitingFor(peer.Id))
        {
            if (peer.Answers == peer.AnswersWhenWatched)
            {
                Probe(peer);
            }

            Watch(peer);
        }
    }

    private Peer PeerOf(NodeId id) => _peers.TryGetValue(id, out Peer? peer) ? peer : _peers[id] = new Peer(id);

    private void Watch(Peer peer)
    {
        (peer.IsWatched, peer.AnswersWhenWatched) = (true, peer.Answers);
        node.Loop.SetTimer(node.Loop.Now + Patience, this, peer.Id.Value);
    }

    private void Probe(Peer peer)
    {
        if (node.Loop.Now < peer.NextProbe)
        {
            return;
        }

        peer.NextProbe = node.Loop.Now + (Patience * 2);
        long answers = peer.Answers;
        Send(peer.Id, peer, Patience, _ =>
        {
            if (peer.Answers == answers)
            {
                ProbeThroughNeighbours(peer, answers);
            }
        });
    }

    private void ProbeThroughNeighbours(Peer peer, long answers)
    {
        if (peer.Via is var present && present != default)
        {
            // The peer may have died, or the neighbour's own link to it.
            Send(present, peer, Patience, answer => peer.Via = answer.IsDone || peer.Via != present ? peer.Via : default);
            return;
        }

        NodeId[] neighbours = [.. node.Directory.Others.Where(other => other != peer.Id && node.Ports.Network.IsConnected(other))];
        for (int asked = 0; asked < Math.Min(NeighboursAsked, neighbours.Length); asked++)
        {
            NodeId via = neighbours[peer.Turn++ % neighbours.Length];
            Send(via, peer, Patience, answer =>
            {
                if (answer.IsDone)
                {
                    // A peer that wakes from a pause may answer its neighbour first, so its link gets a last chance.
                    Send(peer.Id, peer, Patience / 2, _ => BeginUnlessHeard(peer, via, answers));
                }
            });
        }
    }

    private void BeginUnlessHeard(Peer peer, NodeId via, long answers)
    {
        if (peer.Answers == answers && peer.Via == default)
        {
            peer.Via = via;
            NodeLog.DetourBegun(node.Logger, peer.Id.ToString(), via.ToString());
            node.Requests.OnLinkLost(peer.Id, "it answers only through another node");
        }
    }

    private void Send(NodeId to, Peer peer, TimeSpan patience, Action<PeerAnswer> answer) => node.Requests.AskDirectly(
        to, default, RequestKind.Relay, ProtoEncoding.ToArray<RelayOperation.Encoder, RelayOperation>(new RelayOperation { Origin = node.Id, Target = peer.Id }), patience, answer);

    private sealed class Peer(NodeId id)
    {
        public NodeId Id => id;

        public NodeId Via { get; set; }

        /// <summary>Counts what has come over the direct link.</summary>
        public long Answers { get; set; }

        public long AnswersWhenWatched { get; set; }

        public bool IsWatched { get; set; }

        public MonotonicTime NextProbe { get; set; }

        /// <summary>Goes round the neighbours.</summary>
        public long Turn { get; set; }
    }
}
