using System.Buffers;
using System.Buffers.Binary;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Transactions;
using Google.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>What a group remembers of transactions, item by item, as its snapshots hold it: <c>TransactionRecord</c>s of transactions.proto, each behind its length.</summary>
internal static class TransactionRecords
{
    /// <summary>The length that precedes each item, little-endian.</summary>
    public const int LengthBytes = sizeof(uint);

    /// <summary>No item is longer, in bytes.</summary>
    public const int MostBytes = 64 * 1024 * 1024;

    private const int FinishedField = Protos.TransactionRecord.FinishedFieldNumber;

    public static void Write(IBufferWriter<byte> output, PreparedPart part) => Write(output, TransactionMapping.ToMessage(part));

    public static void Write(IBufferWriter<byte> output, FinishedPart part)
    {
        int bytes = ProtoSize.Delimited(FinishedField, ProtoSize.Of<FinishedPartCodec, FinishedPart>(part));
        Span<byte> room = output.GetSpan(LengthBytes + bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(room, (uint)bytes);
        var writer = new ProtoWriter(room.Slice(LengthBytes, bytes));
        writer.Message<FinishedPartCodec, FinishedPart>(FinishedField, part);
        output.Advance(LengthBytes + bytes);
    }

    public static void Write(IBufferWriter<byte> output, OpenDecision decision) => Write(output, TransactionMapping.ToMessage(decision));

    public static void Write(IBufferWriter<byte> output, ForgottenParts forgotten) => Write(output, TransactionMapping.ToMessage(forgotten));

    public static void Write(IBufferWriter<byte> output, HandoffBar bar) => Write(output, TransactionMapping.ToMessage(bar));

    /// <summary>Reads an item, without its length, as one of the five kinds; null when it is none that this version knows. It may point into this memory.</summary>
    public static object? Read(ReadOnlyMemory<byte> item)
    {
        var reader = new ProtoReader(item.Span);
        if (reader.Next(out int field) && field == FinishedField)
        {
            ReadOnlyMemory<byte> finished = TransactionFields.ReadMemory(ref reader, item);
            return reader.Failed ? null : FinishedPartCodec.Read(finished);
        }

        if (!GeneratedMessages.TryParse(Protos.TransactionRecord.Parser, item.Span, out Protos.TransactionRecord? message))
        {
            return null;
        }

        return message.ItemCase switch
        {
            Protos.TransactionRecord.ItemOneofCase.Prepared => TransactionMapping.FromMessage(message.Prepared),
            Protos.TransactionRecord.ItemOneofCase.Sharing => TransactionMapping.FromMessage(message.Sharing),
            Protos.TransactionRecord.ItemOneofCase.Open => TransactionMapping.FromMessage(message.Open),
            Protos.TransactionRecord.ItemOneofCase.Forgotten => TransactionMapping.FromMessage(message.Forgotten),
            Protos.TransactionRecord.ItemOneofCase.Bar => TransactionMapping.FromMessage(message.Bar),
            _ => null,
        };
    }

    private static void Write(IBufferWriter<byte> output, Protos.TransactionRecord record)
    {
        int bytes = record.CalculateSize();
        Span<byte> room = output.GetSpan(LengthBytes + bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(room, (uint)bytes);
        record.WriteTo(room.Slice(LengthBytes, bytes));
        output.Advance(LengthBytes + bytes);
    }
}
