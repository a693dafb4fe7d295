using System.Buffers.Binary;
using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Core.Bft;

/// <summary>Gives a member a new key. It travels as a request without a client, and holds from the index after the block that commits it.</summary>
/// <param name="Number">Counts the group's changes from 1, so that none can be left out unnoticed.</param>
/// <param name="Approvals">Of a quorum of the members, for <see cref="BftGroup.ApprovalOf"/>.</param>
internal sealed record KeyChange(ulong Number, NodeId Member, string PublicKey, (NodeId Author, ReadOnlyMemory<byte> Signature)[] Approvals)
{
    /// <summary>No key has this fingerprint, so a member that does not know key changes votes for none.</summary>
    public const ulong NoClient = 0;

    private const int MaxFields = 2 + Core.Quorums.MemberSet.Capacity;
    private const int FieldHeaderBytes = sizeof(ulong) + 1;

    /// <summary>Null unless the block holds a change and nothing else.</summary>
    public static KeyChange? In(Block block) => block.Requests is [var only] ? In(only) : null;

    /// <summary>Null for a client's request, and for a malformed change.</summary>
    public static KeyChange? In(SignedRequest request)
    {
        if (!request.IsKeyChange)
        {
            return null;
        }

        List<(ulong Number, ReadOnlyMemory<byte> Bytes)> fields = [];
        ReadOnlyMemory<byte> rest = request.Body;
        while (fields.Count < MaxFields && rest.Length >= FieldHeaderBytes && FieldHeaderBytes + rest.Span[sizeof(ulong)] is var end && end <= rest.Length)
        {
            fields.Add((BinaryPrimitives.ReadUInt64BigEndian(rest.Span), rest[FieldHeaderBytes..end]));
            rest = rest[end..];
        }

        return rest.IsEmpty && fields is [var number, var member, .. var approvals]
            ? new(number.Number, new NodeId(member.Number), Encoding.UTF8.GetString(member.Bytes.Span), [.. approvals.Select(each => (new NodeId(each.Number), each.Bytes))])
            : null;
    }

    /// <summary>The body's format is in bft.proto. The approvals stand in for the client's signature.</summary>
    public SignedRequest ToRequest(LogTime time)
    {
        byte[] body =
        [
            .. Field(Number, []),
            .. Field(Member.Value, Encoding.UTF8.GetBytes(PublicKey)),
            .. Approvals.SelectMany(approval => Field(approval.Author.Value, approval.Signature.Span)),
        ];
        return new SignedRequest(NoClient, time, body, signature: new byte[1]);
    }

    private static byte[] Field(ulong number, ReadOnlySpan<byte> bytes)
    {
        byte[] header = new byte[FieldHeaderBytes];
        BinaryPrimitives.WriteUInt64BigEndian(header, number);
        header[^1] = checked((byte)bytes.Length);
        return [.. header, .. bytes];
    }
}
