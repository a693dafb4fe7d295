using System.Collections.Immutable;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>How the dashboard reaches the nodes of a cluster.</summary>
internal abstract class ClusterSource
{
    protected static TimeSpan Timeout => TimeSpan.FromSeconds(3);

    /// <summary>For reads that must come from the leaders. Its owner closes it.</summary>
    public abstract ActorPhysicsClient Client { get; }

    /// <summary>The nodes to ask first; their answers name the others.</summary>
    public abstract Task<IEnumerable<ClusterNodeStatus>> SeedsAsync();

    /// <summary>Ends within a few seconds. A failure is an answer, not an exception. Reads must be follower reads.</summary>
    public abstract Task<PeerAnswer> AskAsync(ClusterNodeStatus node, GroupId group, RequestKind kind, ReadOnlyMemory<byte> operation);

    /// <summary>The operation of a read.</summary>
    public static byte[] FollowerRead(byte[] query, ReadOnlyMemory<byte> scope = default) =>
        ProtoEncoding.ToArray<ReadOperation.Encoder, ReadOperation>(
            new ReadOperation { Query = query, Scope = scope.Span, Level = ConsistencyLevel.FollowerRead });

    public static ImmutableArray<CausalSpaceStatus> CausalSpacesIn(IEnumerable<Wire.Protos.Causal.InspectReply?> replies) =>
        CausalSpaceStatus.Of(replies.Where(reply => reply is not null).Select(reply => new CausalAnswer(default, reply, Failure: null)));
}

/// <summary>Asks over the links of the node in this process.</summary>
internal sealed class NodeSource(IMonitoredNode local) : ClusterSource
{
    public override ActorPhysicsClient Client => local.Client;

    public override Task<IEnumerable<ClusterNodeStatus>> SeedsAsync() =>
        Task.FromResult<IEnumerable<ClusterNodeStatus>>([new(local.Options.Node.Id, local.Options.OwnNode.Name, local.Options.OwnNode.Address.ToString())]);

    public override async Task<PeerAnswer> AskAsync(ClusterNodeStatus node, GroupId group, RequestKind kind, ReadOnlyMemory<byte> operation)
    {
        try
        {
            return await local.AskAsync(node.Node, group, kind, operation, Timeout).WaitAsync(2 * Timeout).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            // Whatever kept the node from starting is thrown here, too.
            return PeerAnswer.Failed(ResponseOutcome.Unavailable, $"the node that serves this page does not answer: {failure.Message}");
        }
    }
}

/// <summary>Asks as a client, with that client's roles.</summary>
internal sealed class ClientSource(ActorPhysicsClient client) : ClusterSource
{
    public override ActorPhysicsClient Client => client;

    public override async Task<IEnumerable<ClusterNodeStatus>> SeedsAsync() =>
        (await client.SurveyAsync(Timeout, CancellationToken.None).ConfigureAwait(false))
            .Select(report => new ClusterNodeStatus(report.Status?.Node ?? default, report.Address.ToString(), report.Address.ToString()))
            .OrderBy(node => node.Node == default)
            .Take(1);

    public override async Task<PeerAnswer> AskAsync(ClusterNodeStatus node, GroupId group, RequestKind kind, ReadOnlyMemory<byte> operation)
    {
        if (!NodeAddress.TryParse(node.Address, out NodeAddress? address))
        {
            return PeerAnswer.Failed(ResponseOutcome.Unavailable, "its client address is unknown");
        }

        try
        {
            ReadOnlyMemory<byte> result = await client.OrderAsync(address.Value, RequestOf(group, kind, operation), CancellationToken.None).ConfigureAwait(false);
            return new PeerAnswer(ResponseOutcome.Ok, result, "");
        }
        catch (Exception failure) when (failure is RequestException or DialException)
        {
            return PeerAnswer.Failed((failure as RequestRefusedException)?.Outcome ?? ResponseOutcome.Unavailable, failure.Message);
        }
    }

    /// <summary>The client encodes reads and status requests itself, so it is given their parts.</summary>
    private PendingRequest RequestOf(GroupId group, RequestKind kind, ReadOnlyMemory<byte> operation)
    {
        PendingRequest request = client.Prepare(kind, group, operation, Timeout);
        if (kind == RequestKind.Status && StatusOperation.TryRead(operation.Span, out StatusOperation status))
        {
            request.StatusOperation = status;
        }
        else if (kind == RequestKind.Read && ReadOperation.TryRead(operation.Span, out ReadOperation read))
        {
            (request.Payload, request.Scope, request.ReadLevel) = (read.Query.ToArray(), read.Scope.ToArray(), ReadLevel.Follower);
        }

        return request;
    }
}
