using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Akka.Messages;

/// <summary>What <see cref="PhysicsSerializer"/> writes and reads; nothing else of this library leaves the process or enters the journal.</summary>
internal interface IPhysicsMessage;

/// <summary>An encoded message between replicas: a claim, until the receiving replica has examined it.</summary>
/// <param name="LoadDelay">How far the sending node is behind.</param>
/// <param name="TakesBatches">Whether the sender reads a <see cref="PeerBatch"/>, and a <see cref="RequestBatch"/> for several groups. Earlier releases do not say so.</param>
/// <param name="TakesCalls">Whether it reads <see cref="PeerBatch.Calls"/>.</param>
internal sealed record LineParcel(NodeId From, GroupId Group, ReadOnlyMemory<byte> Body, TimeSpan? LoadDelay = null, bool TakesBatches = true, bool TakesCalls = true) : IPhysicsMessage;

/// <summary>The consensus messages and the requests that one node has for another, of any groups.</summary>
internal sealed record PeerBatch(NodeId From, string Cluster, TimeSpan LoadDelay, ImmutableArray<ReadOnlyMemory<byte>> Lines, ImmutableArray<ReadOnlyMemory<byte>> Requests) : IPhysicsMessage
{
    public ImmutableArray<PeerCall> Calls { get; init; } = [];

    public bool TakesCalls { get; init; } = true;
}

/// <summary>Requests of the sending system's client, or responses to the receiving system's.</summary>
/// <param name="Link">Names the client's <see cref="Clients.LinkActor"/>.</param>
internal sealed record PeerCall(ulong Link, ImmutableArray<ReadOnlyMemory<byte>> Requests, ResponseBatch? Responses)
{
    /// <summary>Kept by <see cref="PeerBatchCodec"/> between counting its bytes and writing them.</summary>
    public byte[]? Encoded { get; set; }
}

/// <summary>A request of client.proto, to a replica or to a node.</summary>
/// <param name="From">The node that asks; <c>default</c> when it asks for a client.</param>
/// <param name="Group">The group that it is about; <c>default</c> for the node itself.</param>
internal sealed record NodeRequest(NodeId From, GroupId Group, ReadOnlyMemory<byte> Request, string Cluster = "") : IPhysicsMessage
{
    /// <summary>With a node report: where earlier systems ran on the sender's database. The sender fences them.</summary>
    public ImmutableArray<string> FormerAddresses { get; init; } = [];

    /// <summary>
    /// Systems of release 0.1.0 name no cluster, and cannot be nodes of a restored one. That release served clients with any id, so theirs counts only after a restore.
    /// </summary>
    public bool IsOfCluster(string own) => Cluster == own || (From == default
        ? Cluster.Length == 0 || !(IsRestored(own) || IsRestored(Cluster))
        : Cluster.Length == 0 && !IsRestored(own));

    private static bool IsRestored(string cluster) => RestoreFolder.GenerationOf(cluster) is not null;
}

/// <summary>A response of client.proto with its certificate.</summary>
internal sealed record NodeResponse(ReadOnlyMemory<byte> Response, ReadOnlyMemory<byte> Proof, bool TakesBatches = true) : IPhysicsMessage
{
    public int Bytes => Response.Length + Proof.Length;

    public static NodeResponse Of(in ClientResponse response, ReadOnlyMemory<byte> proof = default) =>
        new(Wire.Protobuf.ProtoEncoding.ToArray<StructEncoders, ClientResponse>(response), proof);
}

/// <summary>Requests that clients of one system have for a node, in one message. They are all for one group, unless the node takes batches.</summary>
internal sealed record RequestBatch(GroupId Group, ImmutableArray<ReadOnlyMemory<byte>> Requests, string Cluster = "") : IPhysicsMessage;

/// <summary>Responses to one asker, in one message. Equal certificates are sent once.</summary>
internal sealed record ResponseBatch(ImmutableArray<NodeResponse> Responses) : IPhysicsMessage;
