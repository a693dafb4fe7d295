using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Event;

namespace ActorPhysics.Akka.Nodes;

/// <summary>Passes consensus messages, requests and responses to the node. Each counts as coming from the node at its sender's address. Used within the node's actor.</summary>
internal sealed class PeerInbox(
    IActorContext context, PhysicsSettings settings, ActorLoop loop, NodeRoster roster, PeerOutbox outbox, PeerCalls calls, LinkMonitor links,
    PeerReleases releases, Func<NodeCore?> core)
{
    private readonly ILoggingAdapter _log = context.GetLogger();

    /// <summary>Who was ignored last: said once, and not for each message.</summary>
    private (NodeId Claimed, Address From) _stranger;

    /// <summary>Null until the node has started.</summary>
    public ActorRequesters? Requesters { get; set; }

    private IActorRef Sender => context.Sender;

    private IPeerFrameHandler? Lines => field ??= core() is { Loops: { } loops } node ? new GroupLoopInbox(node, loops, OnMalformed) : core()?.Inbox;

    /// <returns>False if the message is of another kind.</returns>
    public bool Take(object message)
    {
        switch (message)
        {
            case LineParcel parcel when releases.Refuses(parcel.From):
            case NodeRequest request when releases.Refuses(request.From):
                break;
            case PeerRelease answer:
                NodeCore? node = Paused();
                if (releases.Take(answer))
                {
                    node?.OnPeerConnected(answer.Node);
                }

                break;
            case OutgoingRequests outgoing when releases.FindObjection(outgoing.Node) is { } objection:
                Refuse(outgoing.Batch, objection);
                break;
            case LineParcel parcel when IsFrom(parcel.From):
                Accept(parcel);
                break;
            case LineParcel parcel:
                Ignore(parcel.From);
                break;
            case OutgoingRequests outgoing:
                calls.Send(outgoing, Sender);
                break;
            case LinkBatch linked:
                Unpack(linked.Batch);
                linked.Dispose();
                break;
            case PeerBatch batch:
                Unpack(batch);
                break;
            case NodeRequest request when request.From != default && !request.IsOfCluster(settings.Cluster):
                Ignore(request.From, "it belongs to another cluster");
                break;
            case NodeRequest request when request.From == default || IsFrom(request.From) || Meet(request):
                links.OnRequest(request.From);
                Accept(request, Sender);
                break;
            case NodeRequest request:
                Ignore(request.From);
                break;
            case RequestBatch batch:
                Accept(batch, Sender);
                break;
            case NodeResponse response:
                Accept(response);
                break;
            case ResponseBatch batch:
                foreach (NodeResponse response in batch.Responses)
                {
                    Accept(response);
                }

                break;
            default:
                return false;
        }

        return true;
    }

    private NodeCore? Paused()
    {
        core()?.Loops?.Pause();
        return core();
    }

    private void Unpack(PeerBatch batch)
    {
        foreach (ReadOnlyMemory<byte> line in batch.Lines)
        {
            Take(new LineParcel(batch.From, default, line, batch.LoadDelay, TakesCalls: batch.TakesCalls));
        }

        foreach (ReadOnlyMemory<byte> request in batch.Requests)
        {
            Take(new NodeRequest(batch.From, default, request, batch.Cluster));
        }

        foreach (PeerCall call in batch.Calls)
        {
            if (call.Responses is { } responses)
            {
                calls.Deliver(call.Link, responses);
            }
            else
            {
                Accept(new RequestBatch(default, call.Requests, batch.Cluster), calls.AskerOf(Sender.Path.Address, call.Link));
            }
        }
    }

    /// <summary>Whether the sender's system is that of the node that the message names: remoting proves who the system is, as far as it is configured to.</summary>
    private bool IsFrom(NodeId node) => roster.Find(Sender.Path.Address) == node || Paused()?.Directory.TryConfirm(node, address => roster.IsAt(address, Sender.Path.Address)) == true;

    /// <summary>
    /// Whether a node reports from where it says to be: it is new, or has moved, and nobody else could tell. It is heard at once, for the config group may need its vote.
    /// </summary>
    private bool Meet(NodeRequest message)
    {
        bool isIntroduction = ClientRequest.TryRead(message.Request.Span, out ClientRequest request) && request.Kind == RequestKind.NodeReport;
        if (!isIntroduction || !NodeReportCodec.TryDecode(request.Operation, out HostingReport? report, out _)
            || report.Node != message.From || !roster.IsAt(report.Address, Sender.Path.Address))
        {
            return false;
        }

        NodeCore? node = Paused();

        bool isSuccessor = message.FormerAddresses.Contains(roster.TextOf(report.Node));
        if (!isSuccessor && node?.Directory.IsDuplicate(report.Node, report.Address) == true)
        {
            RefuseDuplicate(report.Node, request.RequestId);
            return false;
        }

        _log.Info("{0}: {1} is at {2} now", settings.Node, report.Node, report.Address);
        roster.Learn(report.Node, report.Name, report.Address);
        node?.Directory.Learn(report.Node, report.Name, report.Address);
        links.Note(report.Node, isUp: true);
        return true;
    }

    private void RefuseDuplicate(NodeId node, RequestId report)
    {
        roster.Refuse(Sender, report, ResponseOutcome.Refused, $"duplicate node id: {node} runs at {roster.TextOf(node)}");

        // A node counts as up until a message to it fails. If it is gone, this probe lets a later report through.
        roster.ActorOf(node)?.Tell(new AskReplica(settings.Options.Config.Group), roster.Door);
    }

    private void Ignore(NodeId claimed, string? reason = null)
    {
        (NodeId, Address) stranger = (claimed, Sender.Path.Address);
        if (stranger != _stranger)
        {
            _stranger = stranger;
            reason ??= $"that one is at '{roster.TextOf(claimed)}': a node that is elsewhere must be in the settings, or report to a config group";
            _log.Warning("{0}: ignoring {1}, which claims to be {2}: {3}", settings.Node, Sender.Path.Address, claimed, reason);
        }
    }

    /// <summary>Answers this system's client in place of a peer that is too old.</summary>
    private void Refuse(RequestBatch batch, string objection)
    {
        foreach (ReadOnlyMemory<byte> encoded in batch.Requests)
        {
            if (ClientRequest.TryRead(encoded.Span, out ClientRequest request))
            {
                roster.Refuse(Sender, request.RequestId, ResponseOutcome.Unavailable, objection);
            }
        }
    }

    private void Accept(RequestBatch batch, IActorRef asker)
    {
        foreach (ReadOnlyMemory<byte> request in batch.Requests)
        {
            Accept(new NodeRequest(default, batch.Group, request, batch.Cluster), asker);
        }
    }

    private void Accept(NodeRequest message, IActorRef asker)
    {
        if (!ClientRequest.TryRead(message.Request.Span, out ClientRequest request))
        {
            return;
        }

        if (!message.IsOfCluster(settings.Cluster))
        {
            string reason = $"This system belongs to cluster '{message.Cluster}', the node to '{settings.Cluster}'. "
                + "If the cluster was restored from a backup, its data went back: restart the system with the new cluster.id.";
            roster.Refuse(asker, request.RequestId, ResponseOutcome.NotAuthorized, reason);
        }
        else if (Requesters is null)
        {
            roster.Refuse(asker, request.RequestId, ResponseOutcome.Unavailable, $"{settings.Node} has not started");
        }
        else
        {
            Requesters.Accept(asker, message.From, request);
        }
    }

    private void Accept(NodeResponse message)
    {
        NodeId from = roster.Find(Sender.Path.Address);
        if (!releases.Refuses(from) && ClientResponse.TryRead(message.Response.Span, out ClientResponse response))
        {
            links.OnResponse(from);
            outbox.NotePeer(from, message.TakesBatches);
            Paused()?.Requests.OnResponse(from, response, message.Proof);
        }
    }

    private void Accept(LineParcel parcel)
    {
        links.Note(parcel.From, isUp: true);
        outbox.NotePeer(parcel.From, parcel.TakesBatches, parcel.TakesCalls);
        roster.Load.RecordPeerDelay(loop.Now, parcel.LoadDelay);
        if (Lines?.FrameArrived(parcel.From, parcel.Body.Span) is { } objection)
        {
            OnMalformed(parcel.From, objection);
        }
    }

    private void OnMalformed(NodeId from, string objection) => _log.Warning("{0}: {1} sent a malformed message: {2}", settings.Node, from, objection);
}
