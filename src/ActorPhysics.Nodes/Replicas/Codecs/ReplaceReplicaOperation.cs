using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>A leader asks the node of a silent member to host a new replica if that member's storage is lost.</summary>
/// <param name="Order">The replica that the leader proposes.</param>
/// <param name="Silent">The member.</param>
/// <param name="HighestUsed">The highest replica id that the group has used.</param>
/// <param name="IsFounder">Whether the member is a founder. Every other member was hosted before it joined.</param>
internal readonly record struct ReplaceReplicaOperation(HostReplicaOperation Order, ReplicaId Silent, ReplicaId HighestUsed, bool IsFounder)
    : IProtoEncoder<ReplaceReplicaOperation>
{
    public static void Encode<TSink>(ref TSink sink, in ReplaceReplicaOperation message)
        where TSink : struct, IProtoSink, allows ref struct
    {
        sink.Message<HostReplicaOperation.Encoder, HostReplicaOperation>(1, message.Order);
        sink.UInt64(2, message.Silent.Value);
        sink.UInt64(3, message.HighestUsed.Value);
        sink.UInt64(4, message.IsFounder ? 1u : 0u);
    }

    public static bool TryRead(ReadOnlySpan<byte> bytes, out ReplaceReplicaOperation replace)
    {
        replace = default;
        if (!GeneratedMessages.TryParse(Protos.ReplaceLostReplica.Parser, bytes, out Protos.ReplaceLostReplica? message) || message.Silent == 0
            || !HostReplicaOperation.TryRead(message.Order.Span, out HostReplicaOperation order, out _))
        {
            return false;
        }

        replace = new ReplaceReplicaOperation(order, new ReplicaId(message.Silent), new ReplicaId(message.HighestUsed), message.IsFounder);
        return true;
    }
}
