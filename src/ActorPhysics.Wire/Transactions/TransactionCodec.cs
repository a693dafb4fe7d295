using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Protobuf;
using Google.Protobuf;

namespace ActorPhysics.Wire.Transactions;

/// <summary>The payloads of the commands by which transactions are carried out (transactions.proto). Reading yields false for what is no such order.</summary>
[Experimental("APINTERNAL")]
public static class TransactionCodec
{
    public static byte[] Encode(PartOrder order)
    {
        ArgumentNullException.ThrowIfNull(order);
        return ProtoEncoding.ToArray<PartOrderCodec, PartOrder>(order);
    }

    internal static byte[] Encode(FinishOrder order)
    {
        ArgumentNullException.ThrowIfNull(order);
        return new Protos.FinishPart
        {
            Id = TransactionMapping.ToMessage(order.Id.Transaction),
            Part = order.Id.Part.Value,
            Key = TransactionMapping.ToBytes(order.Key),
            Committed = order.IsCommitted,
            TimeMs = order.Time.UnixMilliseconds,
            Reason = (uint)order.Reason,
            Detail = order.Detail,
        }.ToByteArray();
    }

    internal static byte[] Encode(NamedPart order)
    {
        ArgumentNullException.ThrowIfNull(order);
        return new Protos.NamedPart
        {
            Id = TransactionMapping.ToMessage(order.Id.Transaction),
            Part = order.Id.Part.Value,
            Key = TransactionMapping.ToBytes(order.Key),
        }.ToByteArray();
    }

    public static bool TryDecode(ReadOnlySpan<byte> payload, [NotNullWhen(true)] out PartOrder? order)
    {
        // One copy: whoever prepares the part keeps its commands.
        order = PartOrderCodec.Read(payload.ToArray()) is { } read && IsPart(read.Id) && read.Parts.Length <= TransactionLimits.MaxParts ? read : null;
        return order is not null;
    }

    internal static bool TryDecode(ReadOnlySpan<byte> payload, [NotNullWhen(true)] out FinishOrder? order)
    {
        order = GeneratedMessages.TryParse(Protos.FinishPart.Parser, payload, out Protos.FinishPart? message)
            && TransactionMapping.Part(message.Id, message.Part) is var id && IsPart(id) && message.Reason <= (uint)AbortReason.Refused
            ? new FinishOrder(
                id, TransactionMapping.ToKey(message.Key), message.Committed, new LogTime(message.TimeMs), (AbortReason)message.Reason, message.Detail)
            : null;
        return order is not null;
    }

    internal static bool TryDecode(ReadOnlySpan<byte> payload, [NotNullWhen(true)] out NamedPart? order)
    {
        order = GeneratedMessages.TryParse(Protos.NamedPart.Parser, payload, out Protos.NamedPart? message)
            && TransactionMapping.Part(message.Id, message.Part) is var id && IsPart(id)
            ? new NamedPart(id, TransactionMapping.ToKey(message.Key))
            : null;
        return order is not null;
    }

    /// <summary>What a plain command or read of a locked key is told: message KeyLocked.</summary>
    public static byte[] EncodeHolder(TransactionId holder) => new Protos.KeyLocked { Holder = TransactionMapping.ToMessage(holder) }.ToByteArray();

    private static bool IsPart(TransactionPartId id) => !id.Transaction.IsNone && id.Part.Value < TransactionLimits.MaxParts;
}
