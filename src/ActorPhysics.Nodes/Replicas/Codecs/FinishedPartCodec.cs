using System.Runtime.InteropServices;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>How a part ended, as fields of transactions.proto's <c>TransactionRecord.Finished</c>, without protoc's code: a snapshot holds millions of them.</summary>
internal sealed class FinishedPartCodec : IProtoEncoder<FinishedPart>
{
    private const int ResultsField = 7;

    private FinishedPartCodec()
    {
    }

    public static void Encode<TSink>(ref TSink sink, in FinishedPart message)
        where TSink : struct, IProtoSink, allows ref struct
    {
        sink.Message<TransactionFields.IdEncoder, TransactionId>(1, message.Id.Transaction);
        sink.UInt64(2, message.Id.Part.Value);
        sink.UInt64(3, (uint)message.State);
        sink.Fixed64(4, message.Time.UnixMilliseconds);
        sink.UInt64(5, (uint)message.Reason);
        sink.String(6, message.Detail);
        foreach (ReadOnlyMemory<byte> result in message.Results)
        {
            sink.PresentBytes(ResultsField, result.Span);
        }

        sink.Bytes(8, message.Key.Bytes);
    }

    /// <summary>Reads an ended part; null when the bytes are none. Its results lie in this memory.</summary>
    public static FinishedPart? Read(ReadOnlyMemory<byte> message)
    {
        var reader = new ProtoReader(message.Span);
        TransactionId id = default;
        uint part = 0, state = 0, reason = 0;
        ulong time = 0;
        string detail = "";
        SpaceKey key = default;
        var results = new ReadOnlyMemory<byte>[reader.Count(ResultsField)];
        int known = 0;
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case 1: id = TransactionFields.ReadId(ref reader); break;
                case 2: part = reader.UInt32(); break;
                case 3: state = reader.UInt32(); break;
                case 4: time = reader.Fixed64(); break;
                case 5: reason = reader.UInt32(); break;
                case 6: detail = reader.String(int.MaxValue); break;
                case ResultsField: results[known++] = TransactionFields.ReadMemory(ref reader, message); break;
                case 8: key = new SpaceKey([.. reader.Bytes()]); break;
                default: reader.Skip(); break;
            }
        }

        return reader.Failed || state is not ((uint)PartState.Committed or (uint)PartState.Aborted) || reason > (uint)AbortReason.Refused ? null : new FinishedPart(
            new TransactionPartId(id, new PartNumber(part)), key, (PartState)state, new LogTime(time), (AbortReason)reason, detail, ImmutableCollectionsMarshal.AsImmutableArray(results));
    }
}
