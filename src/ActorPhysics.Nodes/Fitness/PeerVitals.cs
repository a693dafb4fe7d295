using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Fitness;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Fitness;

/// <summary>Asks the connected peers for their vitals, and times the round trips. Used on the loop.</summary>
internal sealed class PeerVitals(NodeCore node)
{
    private readonly SortedDictionary<NodeId, Peer> _peers = [];

    /// <summary>Of the peers that have answered lately.</summary>
    public Vitals[] All => [.. _peers.Keys.Select(Of).OfType<Vitals>()];

    public TimeSpan? NearestRoundTrip => _peers.Values.Where(IsFresh).Min(peer => peer.RoundTrip);

    private TimeSpan Patience => node.Options.Protocol.ElectionTimeout.Max + (4 * FitnessJudge.Interval);

    /// <summary>Null unless the peer has answered lately.</summary>
    public Vitals? Of(NodeId id) => _peers.GetValueOrDefault(id) is { } peer && IsFresh(peer) ? peer.Vitals : null;

    /// <summary>The peer may come back as another process.</summary>
    public void Forget(NodeId id) => _peers.Remove(id);

    public void AskAll()
    {
        MonotonicTime now = node.Loop.Now;
        foreach (NodeId id in node.Directory.Others.Where(node.Ports.Network.IsConnected))
        {
            Peer peer = _peers.GetValueOrDefault(id) ?? (_peers[id] = new Peer());
            node.Requests.AskDirectly(
                id, default, RequestKind.ReadVitals, [], Patience, answer => OnAnswer(peer, now, answer), isCounted: false);
        }
    }

    private bool IsFresh(Peer peer) => node.Loop.Now < peer.FreshUntil;

    private void OnAnswer(Peer peer, MonotonicTime askedAt, PeerAnswer answer)
    {
        if (answer.IsDone)
        {
            peer.Vitals = VitalsCodec.Decode(answer.Result.Span);
            peer.RoundTrip = node.Loop.Now.Since(askedAt);
            peer.FreshUntil = askedAt + Patience;
        }
    }

    private sealed class Peer
    {
        public Vitals? Vitals { get; set; }

        public TimeSpan? RoundTrip { get; set; }

        public MonotonicTime FreshUntil { get; set; }

    }
}
