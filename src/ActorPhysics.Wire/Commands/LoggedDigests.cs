using System.Buffers;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protobuf;

namespace ActorPhysics.Wire.Commands;

/// <summary>
/// Message LoggedDigests of commands.proto: what earlier entries resulted in at the leader. It is the first field of a batch's first command, because released
/// replicas skip an unknown field of a command and refuse one of a batch.
/// </summary>
internal ref struct LoggedDigests
{
    /// <summary>The field of a command that holds this message.</summary>
    public const int Field = 7;

    private const int DigestField = 1;
    private const int AcceptedField = 2;

    private ProtoReader _fields;

    /// <summary>The replica whose state an operator has made the group's; none in all other entries.</summary>
    public readonly ReplicaId Accepted
    {
        get
        {
            for (ProtoReader fields = _fields; fields.Next(out int number); fields.Skip())
            {
                if (number == AcceptedField)
                {
                    return new ReplicaId(fields.UInt64());
                }
            }

            return ReplicaId.None;
        }
    }

    /// <summary>False if the entry's leader logs no digests, so that none will follow for this entry either.</summary>
    public static bool TryFind(ReadOnlySpan<byte> batch, out LoggedDigests digests)
    {
        digests = default;
        var commands = new ProtoReader(batch);
        ProtoReader first = commands.Next(out _) ? commands.Message() : default;
        if (!first.Next(out int number) || number != Field)
        {
            return false;
        }

        digests._fields = first.Message();
        return true;
    }

    public static void Add(IBufferWriter<byte> message, ReadOnlySpan<byte> digest)
    {
        int bytes = ProtoSize.Delimited(DigestField, digest.Length);
        new ProtoWriter(message.GetSpan(bytes)).PresentBytes(DigestField, digest);
        message.Advance(bytes);
    }

    public static void AddAccepted(IBufferWriter<byte> message, ReplicaId replica)
    {
        int bytes = ProtoSize.Tag(AcceptedField) + ProtoSize.Varint(replica.Value);
        new ProtoWriter(message.GetSpan(bytes)).PresentUInt64(AcceptedField, replica.Value);
        message.Advance(bytes);
    }

    /// <summary>Reads the next digest; they ascend by entry.</summary>
    public bool TryRead(out ReadOnlySpan<byte> digest)
    {
        for (; _fields.Next(out int number); _fields.Skip())
        {
            if (number == DigestField)
            {
                digest = _fields.Bytes();
                return true;
            }
        }

        digest = default;
        return false;
    }
}
