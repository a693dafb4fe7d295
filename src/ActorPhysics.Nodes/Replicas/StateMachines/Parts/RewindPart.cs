using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.StateMachines.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Parts;

/// <summary>
/// The promises that a group made before its time was set back, and must still keep. See docs/design/time.md. Stored little-endian:
/// <code>
/// u64 high water  u64 first start  u64 forgotten through  u64 first moment  i32 count
/// (u64 start  u64 nonce high  u64 nonce low  u32 part  u64 high water)*
/// </code>
/// </summary>
internal sealed class RewindPart(TransactionsPart transactions) : IStatePart
{
    private static readonly ImmutableSortedDictionary<TransactionPartId, LogTime> None = ImmutableSortedDictionary<TransactionPartId, LogTime>.Empty;

    private Marks _marks = new(default, default, default, default, None);

    public StatePartTag Tag => StatePartTag.Rewind;

    public bool IsEmpty => HighWater == default;

    /// <summary>The latest time that the log has had before a rewind. A user's machine sees no earlier one.</summary>
    public LogTime HighWater => _marks.HighWater;

    /// <summary>A transaction with an earlier start may have been refused as too old, so it is never prepared.</summary>
    public LogTime FirstStart => _marks.FirstStart;

    /// <summary>An earlier moment may have been read before, with another outcome than it would have now.</summary>
    public LogTime FirstMoment => _marks.FirstMoment;

    /// <summary>The mark under which a prepared part voted. It must commit with the same results.</summary>
    public LogTime HighWaterOf(TransactionPartId part) => _marks.Earlier.GetValueOrDefault(part, HighWater);

    /// <summary>Whether a prepared part was prepared before the last rewind.</summary>
    public bool HasOutlasted(TransactionPartId part) => _marks.Earlier.ContainsKey(part);

    /// <summary>Whether the record of a transaction may have expired while the log's time was ahead.</summary>
    public bool MayHaveForgotten(TransactionId id, LogTime now) =>
        IsBeyondForgotten(id) && (id.Start < FirstStart || TransactionLimits.IsAhead(id.Start, now));

    /// <summary>Whether records of transactions with this start had expired before a rewind. New transactions have such starts too.</summary>
    public bool IsBeyondForgotten(TransactionId id) => TransactionLimits.IsPastHorizon(id, _marks.ForgottenThrough);

    /// <summary>Notes a rewind. The two times are equal if the log's time was right.</summary>
    public void Note(LogTime from, LogTime to)
    {
        if (from <= to)
        {
            Raise(new Marks(from, default, default, default, None));
            return;
        }

        // No right clock has drawn a later start or moment than this.
        LogTime reach = After(to, TransactionLimits.MaxAheadMs + 1);
        var oldestLive = new LogTime(from.MillisecondsSince(new LogTime(TransactionLimits.HorizonMs - 1)));
        LogTime firstStart = oldestLive < reach ? oldestLive : reach;

        // The log soon passes the times of a short jump again, while transactions that read at them may still be open.
        LogTime firstMoment = from.MillisecondsSince(to) <= TransactionLimits.HorizonMs ? from : reach;
        Raise(new Marks(from, firstStart, transactions.Table?.ForgottenThrough ?? default, firstMoment, None));
    }

    /// <summary>A part has committed here at another time than in other groups, so no moment around now shows them alike.</summary>
    public void NoteCommitOutOfTime(LogTime now) =>
        _marks = _marks with { FirstMoment = LogTime.Max(FirstMoment, After(now, TransactionLimits.MaxAheadMs)) };

    public IStateCapture Capture() => _marks;

    public void Restore(Stream part) => _marks = Read(part);

    /// <summary>The promises are about keys, so they travel with them.</summary>
    public IStateCapture Partition(KeyRange range, ShardingKind kind) => _marks with { Earlier = None };

    public void Absorb(Stream part) => Raise(Read(part));

    public void TakeChanges(IBufferWriter<byte> changes)
    {
        // The digest covers the commands from which the marks follow.
    }

    private static LogTime After(LogTime time, ulong milliseconds) => new(time.UnixMilliseconds + milliseconds);

    private static Marks Read(Stream part)
    {
        using var reader = new BinaryReader(part, Encoding.UTF8, leaveOpen: true);
        try
        {
            var marks = new Marks(ReadTime(), ReadTime(), ReadTime(), ReadTime(), None);
            for (int left = reader.ReadInt32(); left > 0; left--)
            {
                var transaction = new TransactionId(ReadTime(), new UInt128(reader.ReadUInt64(), reader.ReadUInt64()));
                var id = new TransactionPartId(transaction, new PartNumber(reader.ReadUInt32()));
                marks = marks with { Earlier = marks.Earlier.SetItem(id, ReadTime()) };
            }

            return marks;
        }
        catch (EndOfStreamException fault)
        {
            throw new InvalidDataException("The stored marks of a rewind are cut short.", fault);
        }

        LogTime ReadTime() => new(reader.ReadUInt64());
    }

    private void Raise(Marks other) => _marks = new Marks(
        LogTime.Max(HighWater, other.HighWater),
        LogTime.Max(FirstStart, other.FirstStart),
        LogTime.Max(_marks.ForgottenThrough, other.ForgottenThrough),
        LogTime.Max(FirstMoment, other.FirstMoment),
        transactions.Table?.Prepared.ToImmutableSortedDictionary(part => part.Id, part => HighWaterOf(part.Id)) ?? None);

    /// <param name="ForgottenThrough">See <see cref="ForgottenParts.Through"/>.</param>
    /// <param name="Earlier">The parts that were prepared when the marks last rose.</param>
    private sealed record Marks(
        LogTime HighWater,
        LogTime FirstStart,
        LogTime ForgottenThrough,
        LogTime FirstMoment,
        ImmutableSortedDictionary<TransactionPartId, LogTime> Earlier) : IStateCapture
    {
        public void WriteTo(Stream output)
        {
            using var writer = new BinaryWriter(output, Encoding.UTF8, leaveOpen: true);
            writer.Write(HighWater.UnixMilliseconds);
            writer.Write(FirstStart.UnixMilliseconds);
            writer.Write(ForgottenThrough.UnixMilliseconds);
            writer.Write(FirstMoment.UnixMilliseconds);
            writer.Write(Earlier.Count);
            foreach ((TransactionPartId part, LogTime highWater) in Earlier)
            {
                writer.Write(part.Transaction.Start.UnixMilliseconds);
                writer.Write((ulong)(part.Transaction.Nonce >> 64));
                writer.Write((ulong)(part.Transaction.Nonce & ulong.MaxValue));
                writer.Write(part.Part.Value);
                writer.Write(highWater.UnixMilliseconds);
            }
        }

        public void Dispose()
        {
        }
    }
}
