using System.Runtime.InteropServices;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Wire.Protobuf;

namespace ActorPhysics.Wire.Transactions;

/// <summary>What a transaction does in one group, as fields of transactions.proto's <c>TransactionPart</c>, without protoc's code: every replica reads it.</summary>
internal sealed class PartOrderCodec : IProtoEncoder<PartOrder>
{
    private const int ChecksField = 4;
    private const int CommandsField = 5;
    private const int PartsField = 6;
    private const int SnapshotField = 7;
    private const int WithoutResultField = 8;

    private PartOrderCodec()
    {
    }

    public static void Encode<TSink>(ref TSink sink, in PartOrder message)
        where TSink : struct, IProtoSink, allows ref struct
    {
        sink.Message<TransactionFields.IdEncoder, TransactionId>(1, message.Id.Transaction);
        sink.UInt64(2, message.Id.Part.Value);
        sink.Bytes(3, message.Key.Bytes);
        foreach (TransactionCheck check in message.Checks)
        {
            sink.Message<CheckEncoder, TransactionCheck>(ChecksField, check);
        }

        foreach (ReadOnlyMemory<byte> command in message.Commands)
        {
            sink.PresentBytes(CommandsField, command.Span);
        }

        foreach (PartAnchor part in message.Parts)
        {
            sink.Message<TransactionFields.AnchorEncoder, PartAnchor>(PartsField, part);
        }

        sink.UInt64(SnapshotField, message.Snapshot.UnixMilliseconds);
        sink.Bytes(WithoutResultField, message.WithoutResult.Span);
    }

    public static bool HasCommandWithoutResult(ReadOnlySpan<byte> message) => new ProtoReader(message).Count(WithoutResultField) > 0;

    /// <summary>Reads a part; null when the bytes are none. Its commands and checks lie in this memory.</summary>
    public static PartOrder? Read(ReadOnlyMemory<byte> message)
    {
        var reader = new ProtoReader(message.Span);
        TransactionId id = default;
        uint part = 0;
        SpaceKey key = default;
        LogTime snapshot = default;
        ReadOnlyMemory<byte> withoutResult = default;
        var checks = new TransactionCheck[reader.Count(ChecksField)];
        var commands = new ReadOnlyMemory<byte>[reader.Count(CommandsField)];
        var parts = new PartAnchor[reader.Count(PartsField)];
        int check = 0, command = 0, anchor = 0;
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case 1: id = TransactionFields.ReadId(ref reader); break;
                case 2: part = reader.UInt32(); break;
                case 3: key = new SpaceKey([.. reader.Bytes()]); break;
                case ChecksField: checks[check++] = ReadCheck(ref reader, message); break;
                case CommandsField: commands[command++] = TransactionFields.ReadMemory(ref reader, message); break;
                case PartsField: parts[anchor++] = TransactionFields.ReadAnchor(ref reader); break;
                case WithoutResultField: withoutResult = TransactionFields.ReadMemory(ref reader, message); break;
                case SnapshotField:
                    snapshot = new LogTime(reader.UInt64());
                    break;
                default: reader.Skip(); break;
            }
        }

        return reader.Failed ? null : new PartOrder(
            new TransactionPartId(id, new PartNumber(part)),
            key,
            ImmutableCollectionsMarshal.AsImmutableArray(checks),
            ImmutableCollectionsMarshal.AsImmutableArray(commands),
            ImmutableCollectionsMarshal.AsImmutableArray(parts))
        {
            Snapshot = snapshot,
            WithoutResult = withoutResult,
        };
    }

    private static TransactionCheck ReadCheck(ref ProtoReader reader, ReadOnlyMemory<byte> whole)
    {
        ReadOnlyMemory<byte> message = TransactionFields.ReadMemory(ref reader, whole), query = default, expected = default;
        var fields = new ProtoReader(message.Span);
        while (fields.Next(out int field))
        {
            switch (field)
            {
                case 1: query = TransactionFields.ReadMemory(ref fields, message); break;
                case 2: expected = TransactionFields.ReadMemory(ref fields, message); break;
                default: fields.Skip(); break;
            }
        }

        reader.Absorb(fields);
        return new TransactionCheck(query, expected);
    }

    private sealed class CheckEncoder : IProtoEncoder<TransactionCheck>
    {
        private CheckEncoder()
        {
        }

        public static void Encode<TSink>(ref TSink sink, in TransactionCheck message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.Bytes(1, message.Query.Span);
            sink.Bytes(2, message.Expected.Span);
        }
    }
}
