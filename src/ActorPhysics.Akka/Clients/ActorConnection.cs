using System.Text;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Clients;

/// <summary>A client's connection to a node's actor. Requests collect here until the <see cref="LinkActor"/> gets its turn, and then leave in batches.</summary>
internal sealed class ActorConnection(ClientCore core, NodeLink link, IActorRef node, ClientDetour detour, FrameLimit frame, string cluster)
    : MessageConnection(core, link), INoSerializationVerificationNeeded
{
    // Fits Akka.Remote's smallest frame, 32,000 bytes.
    private const int MaxBatchBytes = 24 * 1024;

    private readonly List<ReadOnlyMemory<byte>> _batch = [];
    private List<(GroupId Group, ReadOnlyMemory<byte> Request)> _queued = [];

    /// <summary>Whether the node has said that a batch may be for several groups. Release 0.1.0 routes it as a whole.</summary>
    public bool MixesGroups { get; set; }

    /// <summary>Whether the node's last message answered several requests.</summary>
    public bool HasManyCallers { get; set; }

    public bool TakesDetour => detour.IsActive;

    public void Flush()
    {
        List<(GroupId Group, ReadOnlyMemory<byte> Request)> queued;
        bool isSilent;
        lock (Core.Gate)
        {
            (queued, _queued) = (_queued, []);
            isSilent = Link.IsSuspect || SilentFor(Core.Now) >= BearableSilence(Core.Options.AttemptTimeout);
        }

        if (TakesDetour)
        {
            detour.Send(queued.ConvertAll(item => item.Request), (group, request) => node.Tell(new NodeRequest(default, group, request, cluster), detour.LinkActor));
            return;
        }

        if (isSilent)
        {
            detour.Suspect();
        }

        SendBatches(queued);
    }

    private void SendBatches(List<(GroupId Group, ReadOnlyMemory<byte> Request)> queued)
    {
        if (!MixesGroups)
        {
            queued = [.. queued.GroupBy(item => item.Group).SelectMany(group => group)];
        }

        for (int next = 0; next < queued.Count;)
        {
            GroupId group = queued[next].Group;
            int bytes = 0;
            do
            {
                _batch.Add(queued[next++].Request);
                bytes += _batch[^1].Length;
            }
            while (next < queued.Count && (MixesGroups || queued[next].Group == group) && bytes + queued[next].Request.Length <= MaxBatchBytes);

            detour.OwnNode.Tell(new OutgoingRequests(node, detour.LinkId, new RequestBatch(group, [.. _batch], cluster), bytes), detour.LinkActor);
            _batch.Clear();
        }
    }

    protected override void Write(PendingRequest request, in ClientRequest envelope)
    {
        if (_queued.Count == 0 && HasManyCallers)
        {
            // The callers that the last responses woke are in the thread pool's queue. A flush behind them takes their next requests along.
            Core.Runtime.Post(() => detour.LinkActor.Tell(this, ActorRefs.NoSender));
        }
        else if (_queued.Count == 0)
        {
            detour.LinkActor.Tell(this, ActorRefs.NoSender);
        }

        int bytes = request.Payload.Length + request.Scope.Length + envelope.Token.Length;
        if (frame.Fits(node, bytes))
        {
            ClientRequest whole = envelope with { Operation = request.EncodeOperation() };
            _queued.Add((envelope.Group, ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(whole)));
            return;
        }

        ClientMetrics.Refused(ResponseOutcome.TooLarge);
        var refusal = new ClientResponse { RequestId = envelope.RequestId, Outcome = ResponseOutcome.TooLarge, Detail = Encoding.UTF8.GetBytes(frame.Refusal(bytes)) };
        detour.LinkActor.Tell(NodeResponse.Of(refusal) with { TakesBatches = false }, ActorRefs.NoSender);
    }
}
