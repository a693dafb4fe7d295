using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>A replica's answer to <see cref="RequestKind.ReadPosition"/>: how far its log is durable.</summary>
/// <param name="Lineage">As in <see cref="GroupFrontier"/>.</param>
internal sealed record ReplicaPosition(ReplicaId Replica, GroupIncarnation Incarnation, uint Lineage, LogPosition Durable)
{
    /// <summary>The request for a strong read's frontier and certificate instead.</summary>
    public static byte[] CertifiedRequest { get; } = new Protos.ReadPosition { Certified = true }.ToByteArray();

    public static bool IsCertified(ReadOnlySpan<byte> request) => GeneratedMessages.TryParse(Protos.ReadPosition.Parser, request, out Protos.ReadPosition? read) && read.Certified;

    public static ReplicaPosition? Decode(ReadOnlySpan<byte> bytes) => GeneratedMessages.TryParse(Protos.ReplicaPosition.Parser, bytes, out Protos.ReplicaPosition? at)
        ? new ReplicaPosition(new ReplicaId(at.Replica), new GroupIncarnation(at.Incarnation), at.Lineage, new LogPosition(new LeaderEpoch(at.Epoch), new LogIndex(at.Index)))
        : null;

    public byte[] Encode() => new Protos.ReplicaPosition
    {
        Replica = Replica.Value,
        Incarnation = Incarnation.Value,
        Lineage = Lineage,
        Epoch = Durable.Epoch.Value,
        Index = Durable.Index.Value,
    }.ToByteArray();
}
