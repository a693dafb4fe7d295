using System.Buffers;
using System.Collections.Concurrent;
using System.Runtime.Serialization;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Protobuf;
using Akka.Actor;
using Akka.Event;
using Google.Protobuf;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// Carries <see cref="PeerBatch"/>es between the client ports of two nodes (docs/design/akka-io.md). The public methods are for the node's thread, and the
/// interfaces for that of the sockets.
/// </summary>
internal sealed class DirectLink : IPeerFrameHandler, IPeerListener, IFrameEncoder<PeerBatch>, ILoopWork, ITimerTarget
{
    // The retries must come before leaders step down, by default after 1.2 s. Giving up a good link costs little, since Akka.Remote takes over.
    private static readonly TimeSpan LongestSilence = TimeSpan.FromMilliseconds(600);

    private readonly TcpEndpoint _endpoint;
    private readonly NodeRoster _roster;
    private readonly LinkMonitor _monitor;
    private readonly PhysicsSetup _setup;
    private readonly ILoggingAdapter _log;
    private readonly ConcurrentDictionary<NodeId, Announced> _announced = [];
    private readonly ConcurrentDictionary<NodeId, ProcessRun> _connected = [];
    private readonly ConcurrentQueue<(NodeId Node, Announced Peer, PeerBatch Batch, byte[][] Rented)> _outgoing = new();

    /// <summary>Create it before the endpoint listens.</summary>
    public DirectLink(TcpEndpoint endpoint, NodeRoster roster, LinkMonitor monitor, PhysicsSetup setup, ILoggingAdapter log)
    {
        _endpoint = endpoint;
        _roster = roster;
        _monitor = monitor;
        _setup = setup;
        _log = log;
        endpoint.Peers.LongestSilence = LongestSilence;
        endpoint.Peers.UnknownPeerHint = " This is normal for a moment after a start, until they have met through Akka.Remote.";
        endpoint.Peers.Handle(FrameKind.AkkaBatch, this);
        endpoint.Peers.Subscribe(this);
    }

    public IEnumerable<(NodeId Peer, bool IsUp)> Peers => _roster.Nodes.Where(peer => peer.Node != _roster.Self).Select(peer => (peer.Node, IsConnected(peer.Node)));

    public void OnAnnouncement(NodeId node, ClientAddress announcement)
    {
        if (announcement.LinkRun == default || !HostPort.TryParse(announcement.Address, out HostPort address) || _roster.ActorOf(node) is not { } actor)
        {
            Remove(node);
        }
        else if (_announced.GetValueOrDefault(node)?.Run != announcement.LinkRun)
        {
            _announced[node] = new Announced(actor, announcement.LinkRun);
            _ = _endpoint.Loop.InvokeAsync(() => Dial(node, address));
        }
    }

    public void Remove(NodeId node)
    {
        if (_announced.TryRemove(node, out _))
        {
            _ = _endpoint.Loop.InvokeAsync(() => _endpoint.Peers.RemovePeer(node));
        }
    }

    public bool IsConnected(NodeId node) => FindConnected(node) is not null;

    /// <summary>Takes a batch for the next <see cref="Flush"/>, if the node is connected.</summary>
    /// <param name="rented">Pooled arrays of the batch, which go back once the link has copied them.</param>
    public bool TryAdd(NodeId node, PeerBatch batch, List<byte[]> rented)
    {
        if (_setup.AvoidsDirectLink?.Invoke(node) == true)
        {
            return false;
        }

        // A node that has moved is where the roster says, even before it has announced itself.
        if (FindConnected(node) is not { } peer || !peer.Actor.Equals(_roster.ActorOf(node)))
        {
            return false;
        }

        _outgoing.Enqueue((node, peer, batch, rented.ToArray()));
        return true;
    }

    public void Flush()
    {
        if (!_outgoing.IsEmpty)
        {
            _endpoint.Loop.Post(this);
        }
    }

    void ILoopWork.RunOnLoop()
    {
        while (_outgoing.TryDequeue(out (NodeId Node, Announced Peer, PeerBatch Batch, byte[][] Rented) next))
        {
            if (_endpoint.Peers.TrySend(next.Node, next.Batch, this) == SendResult.Accepted)
            {
                Array.ForEach(next.Rented, static array => ArrayPool<byte>.Shared.Return(array));
            }
            else
            {
                next.Peer.Actor.Tell(next.Batch, _roster.Door);
            }
        }
    }

    void IFrameEncoder<PeerBatch>.Encode(in PeerBatch message, FrameWriter frames)
    {
        int bytes = ProtoSize.Of<PeerBatchCodec, PeerBatch>(message);
        frames.Reserve(FrameKind.AkkaBatch, bytes);
        var writer = new ProtoWriter(frames.Output.GetSpan(bytes)[..bytes]);
        PeerBatchCodec.Encode(ref writer, message);
        frames.Output.Advance(bytes);
        frames.End();
    }

    string? IPeerFrameHandler.FrameArrived(NodeId from, ReadOnlySpan<byte> body)
    {
        if (FindConnected(from) is not { } peer)
        {
            return $"this is not the process that Akka.Remote knows as {from}";
        }

        try
        {
            _roster.Door.Tell(LinkBatch.Read(body), peer.Actor);
            return null;
        }
        catch (Exception malformed) when (malformed is InvalidProtocolBufferException or SerializationException)
        {
            return malformed.Message;
        }
    }

    void IPeerListener.PeerConnected(NodeId node, ProcessRun run) => _connected[node] = run;

    void IPeerListener.PeerDisconnected(NodeId node, string reason)
    {
        if (IsConnected(node))
        {
            // The peer notices up to a keep-alive interval later. Until then it would answer retries into the dead link.
            _endpoint.Loop.SetTimer(_endpoint.Loop.Now + (LongestSilence / 2), this, node.Value);
        }

        _connected.TryRemove(node, out _);
    }

    void ITimerTarget.TimerFired(TimerHandle timer, ulong tag) => _roster.Door.Tell(new AskCore(_ => _monitor.OnMessagesLost(new NodeId(tag))), ActorRefs.NoSender);

    /// <summary>A connection counts only if it leads to the process that announced itself through Akka.Remote, and not to a duplicate of the node.</summary>
    private Announced? FindConnected(NodeId node) =>
        _announced.TryGetValue(node, out Announced? peer) && _connected.TryGetValue(node, out ProcessRun run) && run == peer.Run ? peer : null;

    private void Dial(NodeId node, HostPort address)
    {
        try
        {
            _endpoint.Peers.AddPeer(node, TcpEndpoint.EndPointOf(address));
        }
        catch (TransportConfigurationException refusal)
        {
            _log.Warning("{0}: no direct link with {1}, so Akka.Remote carries its messages: {2}", _roster.Self, node, refusal.Message);
        }
    }

    private sealed record Announced(IActorRef Actor, ProcessRun Run);
}
