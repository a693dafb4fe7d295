using System.Globalization;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protobuf;
using Google.Protobuf;

namespace ActorPhysics.Wire.Requests;

/// <summary>What became of a weak write.</summary>
public enum WeakWriteFate
{
    /// <summary>It may or may not take effect: its node is unreachable, has restarted, has forgotten it or got no answer from the leader.</summary>
    Unknown = 0,

    /// <summary>Its node still holds it, in memory only. It may be lost.</summary>
    Queued = 1,

    /// <summary>It was committed and applied, once.</summary>
    Applied = 2,

    /// <summary>It had no effect and never will.</summary>
    Dropped = 3,
}

/// <summary>Identifies a weak write, so that its fate can be asked.</summary>
/// <param name="Node">The node that accepted it.</param>
/// <param name="Id">Drawn at random by that node.</param>
public readonly record struct WeakWriteTicket(GroupId Group, NodeId Node, ulong Id)
{
    /// <summary>Reads what <see cref="ToString"/> wrote.</summary>
    /// <exception cref="FormatException">The text is no ticket.</exception>
    public static WeakWriteTicket Parse(string text) =>
        text?.Split('-') is [['g', .. var groupText], ['n', .. var nodeText], { Length: 16 } idText]
        && ulong.TryParse(groupText, NumberStyles.None, CultureInfo.InvariantCulture, out ulong group)
        && ulong.TryParse(nodeText, NumberStyles.None, CultureInfo.InvariantCulture, out ulong node)
        && ulong.TryParse(idText, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id)
            ? new WeakWriteTicket(new GroupId(group), new NodeId(node), id)
            : throw new FormatException($"'{text}' is not the ticket of a weak write, such as g1-n2-5f0c9a3e71b2d846");

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Group}-{Node}-{Id:x16}");

    internal static WeakWriteTicket Of(Protos.WeakWriteTicket ticket) => new(new GroupId(ticket.Group), new NodeId(ticket.Node), ticket.Id);

    internal Protos.WeakWriteTicket ToMessage() => new() { Group = Group.Value, Node = Node.Value, Id = Id };
}

/// <summary>What is known of a weak write.</summary>
/// <param name="Detail">One line for people, such as why it was dropped.</param>
public sealed record WeakWriteStatus(WeakWriteTicket Ticket, WeakWriteFate Fate, string Detail)
{
    /// <summary>True until the write is known to be applied.</summary>
    public bool MayBeLost => Fate != WeakWriteFate.Applied;

    internal static WeakWriteStatus? Decode(ReadOnlySpan<byte> bytes) =>
        GeneratedMessages.TryParse(Protos.WeakWriteStatus.Parser, bytes, out Protos.WeakWriteStatus? status) && status.Ticket is not null
            ? new WeakWriteStatus(WeakWriteTicket.Of(status.Ticket), Enum.IsDefined((WeakWriteFate)status.Fate) ? (WeakWriteFate)status.Fate : default, status.Detail)
            : null;

    internal byte[] Encode() => new Protos.WeakWriteStatus { Ticket = Ticket.ToMessage(), Fate = (uint)Fate, Detail = Detail }.ToByteArray();
}

/// <param name="Confirm">Whether to release a staged write to the queue.</param>
internal sealed record WeakWriteQuery(WeakWriteTicket Ticket, bool Confirm)
{
    public static WeakWriteQuery? Decode(ReadOnlySpan<byte> bytes) =>
        GeneratedMessages.TryParse(Protos.WeakWriteQuery.Parser, bytes, out Protos.WeakWriteQuery? query) && query.Ticket is not null
            ? new WeakWriteQuery(WeakWriteTicket.Of(query.Ticket), query.Confirm)
            : null;

    public byte[] Encode() => new Protos.WeakWriteQuery { Ticket = Ticket.ToMessage(), Confirm = Confirm }.ToByteArray();
}
