using System.Buffers;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Protobuf;

namespace ActorPhysics.Wire.Transactions;

/// <summary>What a group answers to a command about a transaction.</summary>
/// <param name="State">What it knows of the part now.</param>
/// <param name="LogTime">The time of the group's log.</param>
internal sealed record TransactionAnswer(PartState State, LogTime LogTime)
{
    private const int ResultsField = 3;
    private const int HolderPartsField = 8;
    private const int AnswersField = 1;

    /// <summary>When the part was prepared, or when the transaction committed.</summary>
    public LogTime Time { get; init; }

    /// <summary>One for each command; empty when the part was aborted, or its results are forgotten.</summary>
    public ImmutableArray<ReadOnlyMemory<byte>> Results { get; init; } = [];

    /// <summary>Why it was aborted.</summary>
    public AbortReason Reason { get; init; }

    /// <summary>One sentence for people; empty for most.</summary>
    public string Detail { get; init; } = "";

    /// <summary>Why nothing happened.</summary>
    public TransactionObstacle Obstacle { get; init; }

    /// <summary>Who holds the key; <c>default</c> unless locked.</summary>
    public TransactionId Holder { get; init; }

    /// <summary>Where the holder's parts are found, its home first.</summary>
    public ImmutableArray<PartAnchor> HolderParts { get; init; } = [];

    /// <summary>Others wait for the part's keys, or it waited itself. The leader adds this to its reply; it is not replicated.</summary>
    internal bool IsContended { get; init; }

    /// <summary>The part failed the escrow test, so only an exclusive lock can decide its vote.</summary>
    internal bool IsNearBound { get; init; }

    public void WriteTo(IBufferWriter<byte> output) => ProtoEncoding.Append<Encoder, TransactionAnswer>(output, this);

    /// <summary>Appends it to the result of a <see cref="Commands.CommandKind.Conclude"/>.</summary>
    public void AddTo(IBufferWriter<byte> answers) => ProtoEncoding.AppendField<Encoder, TransactionAnswer>(answers, AnswersField, this);

    /// <summary>Reads the result of a <see cref="Commands.CommandKind.Conclude"/>; null when it is none.</summary>
    public static TransactionAnswer[]? TryDecodeAll(ReadOnlySpan<byte> result)
    {
        var reader = new ProtoReader(result);
        var answers = new TransactionAnswer[reader.Count(AnswersField)];
        int known = 0;
        while (reader.Next(out int field))
        {
            if (field != AnswersField)
            {
                reader.Skip();
            }
            else if (TryDecode(reader.Bytes(), out TransactionAnswer? answer))
            {
                answers[known++] = answer;
            }
            else
            {
                return null;
            }
        }

        return reader.Failed ? null : answers;
    }

    /// <summary>Reads a command's result. What this version does not know of is read as unknown state or some obstacle, which promises nothing.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> result, [NotNullWhen(true)] out TransactionAnswer? answer)
    {
        ReadOnlyMemory<byte> own = result.ToArray();
        var reader = new ProtoReader(own.Span);
        ulong time = 0, logTime = 0;
        uint state = 0, reason = 0, obstacle = 0;
        string detail = "";
        bool isContended = false, isNearBound = false;
        TransactionId holder = default;
        var results = new ReadOnlyMemory<byte>[reader.Count(ResultsField)];
        var holderParts = new PartAnchor[reader.Count(HolderPartsField)];
        int known = 0, anchor = 0;
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case 1: state = reader.UInt32(); break;
                case 2: time = reader.Fixed64(); break;
                case ResultsField: results[known++] = TransactionFields.ReadMemory(ref reader, own); break;
                case 4: reason = reader.UInt32(); break;
                case 5: detail = reader.String(int.MaxValue); break;
                case 6: obstacle = reader.UInt32(); break;
                case 7: holder = TransactionFields.ReadId(ref reader); break;
                case HolderPartsField: holderParts[anchor++] = TransactionFields.ReadAnchor(ref reader); break;
                case 9: logTime = reader.Fixed64(); break;
                case 10: isContended = reader.Bool(); break;
                case 11: isNearBound = reader.Bool(); break;
                default: reader.Skip(); break;
            }
        }

        answer = reader.Failed || state > (uint)PartState.Forgotten || obstacle > byte.MaxValue ? null : new TransactionAnswer((PartState)state, new LogTime(logTime))
        {
            Time = new LogTime(time),
            Results = ImmutableCollectionsMarshal.AsImmutableArray(results),
            Reason = (AbortReason)(byte)Math.Min(reason, byte.MaxValue),
            Detail = detail,
            Obstacle = (TransactionObstacle)obstacle,
            IsContended = isContended,
            IsNearBound = isNearBound,
            Holder = holder,
            HolderParts = ImmutableCollectionsMarshal.AsImmutableArray(holderParts),
        };
        return answer is not null;
    }

    /// <summary>The answer as fields of transactions.proto's <c>TransactionAnswer</c>, without protoc's code.</summary>
    private sealed class Encoder : IProtoEncoder<TransactionAnswer>
    {
        private Encoder()
        {
        }

        public static void Encode<TSink>(ref TSink sink, in TransactionAnswer message)
            where TSink : struct, IProtoSink, allows ref struct
        {
            sink.UInt64(1, (uint)message.State);
            sink.Fixed64(2, message.Time.UnixMilliseconds);
            foreach (ReadOnlyMemory<byte> result in message.Results)
            {
                sink.PresentBytes(ResultsField, result.Span);
            }

            sink.UInt64(4, (uint)message.Reason);
            sink.String(5, message.Detail);
            sink.UInt64(6, (uint)message.Obstacle);
            if (!message.Holder.IsNone)
            {
                sink.Message<TransactionFields.IdEncoder, TransactionId>(7, message.Holder);
            }

            foreach (PartAnchor part in message.HolderParts)
            {
                sink.Message<TransactionFields.AnchorEncoder, PartAnchor>(HolderPartsField, part);
            }

            sink.Fixed64(9, message.LogTime.UnixMilliseconds);
            sink.UInt64(10, message.IsContended ? 1u : 0u);
            sink.UInt64(11, message.IsNearBound ? 1u : 0u);
        }
    }
}
