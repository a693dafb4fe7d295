using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Event;

namespace ActorPhysics.Akka.Nodes;

/// <summary>What a peer calls itself; null if it has not answered.</summary>
internal sealed record PeerRelease(NodeId Node, string? Software) : INoSerializationVerificationNeeded;

/// <summary>
/// Applies the <see cref="UpgradePolicy"/> to Akka.Remote, whose handshake has no room for a release. A peer is asked
/// for its status when it is first heard. If it is too old, nothing passes either way until it answers with a newer
/// release. Used within the node's actor.
/// </summary>
internal sealed class PeerReleases(IEventLoop loop, NodeRoster roster, PhysicsSettings settings, ILoggingAdapter log)
    : ITimerTarget
{
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    // A peer that has passed is never asked again, since a node cannot return to an earlier release.
    private readonly Dictionary<NodeId, MonotonicTime> _nextQuestion = [];
    private readonly Dictionary<NodeId, string> _objections = [];

    /// <summary>Null unless the peer is known to be too old.</summary>
    public string? FindObjection(NodeId node) => _objections.GetValueOrDefault(node);

    /// <inheritdoc cref="FindObjection(NodeId)"/>
    public string? FindObjection(IActorRef peer) =>
        _objections.Count == 0 ? null : FindObjection(roster.Find(peer.Path.Address));

    /// <summary>Call for each message of a peer. Returns whether the message must be dropped.</summary>
    public bool Refuses(NodeId node)
    {
        bool isDue = !_nextQuestion.TryGetValue(node, out MonotonicTime next) || (!next.IsNever && next <= loop.Now);
        if (isDue && node != roster.Self && roster.ActorOf(node) is { } peer)
        {
            _nextQuestion[node] = MonotonicTime.Never;
            _ = AskAsync(peer).PipeTo(
                roster.Door,
                success: software => new PeerRelease(node, software),
                failure: _ => new PeerRelease(node, Software: null));
        }

        return _objections.ContainsKey(node);
    }

    /// <summary>Returns whether a peer that was refused has been upgraded.</summary>
    public bool Take(PeerRelease answer)
    {
        (NodeId node, string? software) = answer;
        string? objection = software is null ? null : UpgradePolicy.FindObjection(node, software);
        if (software is not null && objection is null)
        {
            return _objections.Remove(node);
        }

        _nextQuestion[node] = loop.Now + Pause;
        if (objection is not null && _objections.TryAdd(node, objection))
        {
            log.Error("{0} refuses a peer: {1}", roster.Self, objection);
        }

        if (_objections.ContainsKey(node))
        {
            // After its upgrade, the peer may have nothing to say to this node.
            loop.SetTimer(_nextQuestion[node], this, node.Value);
        }

        return false;
    }

    public void TimerFired(TimerHandle timer, ulong tag) => Refuses(new NodeId(tag));

    /// <summary>It asks as a client, since the peer may not know this node yet.</summary>
    private async Task<string?> AskAsync(IActorRef peer)
    {
        // A status that names a group is short, and any group will do.
        var group = new GroupId(1);
        byte[] request = ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(new ClientRequest
        {
            RequestId = new RequestId(1),
            Group = group,
            PatienceMs = (uint)AnswerTimeout.TotalMilliseconds,
            Kind = RequestKind.Status,
        });
        var question = new NodeRequest(default, group, request, settings.Cluster);
        return SoftwareIn(await peer.Ask<NodeResponse>(question, AnswerTimeout).ConfigureAwait(false));
    }

    private static string? SoftwareIn(NodeResponse answer) =>
        ClientResponse.TryRead(answer.Response.Span, out ClientResponse response)
        && response.Outcome == ResponseOutcome.Ok
        && NodeStatus.TryRead(response.Result, out NodeStatus? status)
            ? status.Software
            : null;
}
