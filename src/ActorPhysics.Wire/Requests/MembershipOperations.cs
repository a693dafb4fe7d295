using System.Diagnostics.CodeAnalysis;
using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Space;
using Google.Protobuf;

namespace ActorPhysics.Wire.Requests;

/// <summary>Asks the leader of a group to change who belongs to it.</summary>
/// <param name="Expected">The ConfigEpoch that the asker has seen; the change is refused when the newest configuration is another one.</param>
/// <param name="Target">Who belongs to the group at the end. Whether it can be reached is for the group to say.</param>
internal sealed record ChangeMembershipOperation(ConfigEpoch Expected, MembershipTarget Target)
{
    /// <summary>Reads the operation; false when it is malformed, or its target is unknown to this version.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out ChangeMembershipOperation? change)
    {
        change = GeneratedMessages.TryParse(Protos.ChangeMembership.Parser, bytes, out Protos.ChangeMembership? message)
            && message is { ExpectedConfigEpoch: not 0, Target: not null }
            && ConfigurationMapping.FromMessage(message.Target) is { } target
            ? new ChangeMembershipOperation(new ConfigEpoch(message.ExpectedConfigEpoch), target)
            : null;
        return change is not null;
    }

    /// <summary>The operation as fields of client.proto's <c>ChangeMembership</c>.</summary>
    public sealed class Encoder : IProtoEncoder<ChangeMembershipOperation>
    {
        private Encoder()
        {
        }

        public static void Encode<TSink>(ref TSink sink, in ChangeMembershipOperation message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.UInt64(1, message.Expected.Value);
            sink.PresentBytes(2, ConfigurationMapping.ToMessage(message.Target).ToByteArray());
        }
    }
}

/// <summary>Tells a node to hold a replica of a group from now on.</summary>
/// <param name="Replica">The replica.</param>
/// <param name="Charter">What the group is, for a node whose settings do not name it; null where the node knows it already.</param>
/// <param name="Incarnation">The one that the group is in; <c>default</c> when the asker does not say, as before there was a field for it.</param>
internal readonly record struct HostReplicaOperation(ReplicaId Replica, GroupCharter? Charter = null, GroupIncarnation Incarnation = default)
{
    /// <summary>Reads the operation; false, with the reason, when it is malformed, names no replica, or has a charter that cannot be.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out HostReplicaOperation host, [NotNullWhen(false)] out string? refusal)
    {
        if (!GeneratedMessages.TryParse(Protos.HostReplica.Parser, bytes, out Protos.HostReplica? message)
            || message.Replica == 0)
        {
            (host, refusal) = (default, "the order names no replica");
            return false;
        }

        GroupCharter? charter = null;
        refusal = null;
        if (message.Charter is not null)
        {
            CharterCodec.TryFromMessage(message.Charter, out charter, out refusal);
        }

        host = new(new ReplicaId(message.Replica), charter, new GroupIncarnation(message.Incarnation));
        return refusal is null;
    }

    /// <summary>The operation as fields of client.proto's <c>HostReplica</c>.</summary>
    public sealed class Encoder : IProtoEncoder<HostReplicaOperation>
    {
        private Encoder()
        {
        }

        public static void Encode<TSink>(ref TSink sink, in HostReplicaOperation message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.UInt64(1, message.Replica.Value);
            if (message.Charter is { } charter)
            {
                sink.PresentBytes(2, CharterCodec.Encode(charter));
            }

            sink.Fixed64(3, message.Incarnation.Value);
        }
    }
}

/// <summary>
/// Tells a node that a group is over: its keys went elsewhere, or its space was deleted. What the node keeps of it is deleted, and nothing of it
/// will ever live there again.
/// </summary>
/// <param name="Incarnation">The group that is meant.</param>
/// <param name="Reason">One sentence for people.</param>
internal readonly record struct RetireGroupOperation(GroupIncarnation Incarnation, string Reason)
{
    /// <summary>The longest reason.</summary>
    public const int MostReasonBytes = 1024;

    /// <summary>Reads the operation; false when it is malformed or names no incarnation.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out RetireGroupOperation retire)
    {
        retire = GeneratedMessages.TryParse(Protos.RetireGroup.Parser, bytes, out Protos.RetireGroup? message)
            && message.Incarnation != 0 && Encoding.UTF8.GetByteCount(message.Reason) <= MostReasonBytes
            ? new RetireGroupOperation(new GroupIncarnation(message.Incarnation), message.Reason)
            : default;
        return retire != default;
    }

    /// <summary>The operation as fields of client.proto's <c>RetireGroup</c>.</summary>
    public sealed class Encoder : IProtoEncoder<RetireGroupOperation>
    {
        private Encoder()
        {
        }

        public static void Encode<TSink>(ref TSink sink, in RetireGroupOperation message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.Fixed64(1, message.Incarnation.Value);
            sink.Bytes(2, Encoding.UTF8.GetBytes(message.Reason));
        }
    }
}

/// <summary>Tells a node to delete what it keeps of a retired replica.</summary>
internal readonly record struct DiscardReplicaOperation(ReplicaId Replica)
{
    /// <summary>Reads the operation; false when it is malformed or names no replica.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out DiscardReplicaOperation discard)
    {
        discard = GeneratedMessages.TryParse(Protos.DiscardReplica.Parser, bytes, out Protos.DiscardReplica? message)
            ? new DiscardReplicaOperation(new ReplicaId(message.Replica))
            : default;
        return !discard.Replica.IsNone;
    }

    /// <summary>The operation as fields of client.proto's <c>DiscardReplica</c>.</summary>
    public sealed class Encoder : IProtoEncoder<DiscardReplicaOperation>
    {
        private Encoder()
        {
        }

        public static void Encode<TSink>(ref TSink sink, in DiscardReplicaOperation message)
            where TSink : struct, IProtoSink, allows ref struct =>
            sink.UInt64(1, message.Replica.Value);
    }
}
