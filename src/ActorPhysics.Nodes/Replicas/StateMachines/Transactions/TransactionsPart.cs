using System.Buffers;
using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.StateMachines.Parts;
using ActorPhysics.Protocol.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Transactions;

/// <summary>What a group knows of transactions, as a part of its replicated state; most groups never have any.</summary>
internal sealed class TransactionsPart : IStatePart
{
    public StatePartTag Tag => StatePartTag.Transactions;

    /// <summary>Null until the group hears of a transaction.</summary>
    public TransactionTable? Table { get; private set; }

    public bool IsEmpty => Table is null or { IsEmpty: true };

    /// <summary>The table, made on first use.</summary>
    public TransactionTable Open() => Table ??= new TransactionTable();

    public IStateCapture Capture() => new Picture(Open().Capture());

    public void Restore(Stream part)
    {
        TransactionTable table = Open();
        foreach (object item in Read(part))
        {
            switch (item)
            {
                case PreparedPart prepared:
                    table.Prepare(prepared);
                    break;
                case FinishedPart finished:
                    table.Record(finished);
                    break;
                case OpenDecision open:
                    table.Restore(open);
                    break;
                case HandoffBar bar:
                    table.Restore(bar);
                    break;
                case ForgottenParts forgotten:
                    table.Restore(forgotten);
                    break;
            }
        }
    }

    public IStateCapture? Partition(KeyRange range, ShardingKind kind)
    {
        TransactionTableCapture? moving = Table?.Partition(range, kind);
        return moving is null || (moving.Open.IsEmpty && moving.Forgotten == default && !moving.Finished.Any()) ? null : new Picture(moving);
    }

    public void Absorb(Stream part)
    {
        TransactionTable table = Open();
        foreach (object item in Read(part))
        {
            switch (item)
            {
                case FinishedPart finished:
                    table.Unite(finished);
                    break;
                case OpenDecision open:
                    table.Unite(open);
                    break;
                case ForgottenParts forgotten:
                    table.Restore(forgotten);
                    break;
                default:
                    throw new InvalidDataException($"A parcel holds no {item.GetType().Name}.");
            }
        }
    }

    /// <summary>Nothing: all that changes here follows from commands and is told in their results, which the digest has.</summary>
    public void TakeChanges(IBufferWriter<byte> changes)
    {
    }

    private static IEnumerable<object> Read(Stream part)
    {
        byte[] length = new byte[TransactionRecords.LengthBytes];
        while (part.ReadAtLeast(length, length.Length, throwOnEndOfStream: false) is var read && read > 0)
        {
            uint bytes = BinaryPrimitives.ReadUInt32LittleEndian(length);
            if (read < length.Length || bytes > TransactionRecords.MostBytes)
            {
                throw new InvalidDataException("What is remembered of a transaction has an impossible length.");
            }

            byte[] item = new byte[bytes];
            if (part.ReadAtLeast(item, item.Length, throwOnEndOfStream: false) < item.Length)
            {
                throw new InvalidDataException("What is remembered of transactions ends too early.");
            }

            yield return TransactionRecords.Read(item) ?? throw new InvalidDataException("What is remembered of a transaction is unknown to this build.");
        }
    }

    private sealed class Picture(TransactionTableCapture table) : IStateCapture
    {
        public void WriteTo(Stream output)
        {
            var item = new ArrayBufferWriter<byte>();
            void Flush()
            {
                output.Write(item.WrittenSpan);
                item.ResetWrittenCount();
            }

            foreach (PreparedPart part in table.Prepared)
            {
                TransactionRecords.Write(item, part);
                Flush();
            }

            foreach (OpenDecision decision in table.Open)
            {
                TransactionRecords.Write(item, decision);
                Flush();
            }

            foreach (FinishedPart part in table.Finished)
            {
                TransactionRecords.Write(item, part);
                Flush();
            }

            if (table.Forgotten != default)
            {
                TransactionRecords.Write(item, table.Forgotten);
                Flush();
            }

            if (table.Bar is { } bar)
            {
                TransactionRecords.Write(item, bar);
                Flush();
            }
        }

        public void Dispose()
        {
        }
    }
}
