using ActorPhysics.Core.Bft;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Nodes.Replicas.Bft;

/// <summary>A member's stream in the journal: numbers the records, appends them one batch at a time, and knows how far it may be trimmed.</summary>
internal sealed class BftJournal(JournalStreamId stream, IJournal journal)
{
    private const int RecordOverheadBytes = 64;

    private readonly List<(JournalRecord Record, ulong Index)> _unwritten = [];
    private readonly Queue<(JournalSequence Sequence, ulong Index)> _blocks = new();

    // For each stable checkpoint that awaits its trim: where the records that outlive the trim begin.
    private readonly Dictionary<ulong, JournalSequence> _restated = [];
    private int _appending;

    public JournalSequence Durable { get; private set; }

    public JournalSequence Last => Durable.Plus((ulong)_unwritten.Count);

    public long UnwrittenBytes { get; private set; }

    /// <summary>The highest index of a block or checkpoint that was added.</summary>
    public ulong AppendedIndex { get; private set; }

    public ulong DurableIndex { get; private set; }

    /// <summary>What the journal found wrong with the stream; null if nothing.</summary>
    public string? Damage { get; private set; }

    /// <summary>Blocks.</summary>
    /// <exception cref="InvalidDataException">The records are those of another group or failure model.</exception>
    public List<BftRecord> Recover(BftRecord.Identity identity)
    {
        JournalReplay replay = journal.Replay(stream);
        Damage = (replay.Verdict as JournalVerdict.Corrupt)?.Detail;
        List<BftRecord> records = [];
        foreach (ReplayedRecord stored in replay.Records)
        {
            BftRecord record = BftCodec.DecodeRecord(stored.Payload.Span)
                ?? throw new InvalidDataException("the journal was written under another failure-model, or by a later version. A group's failure-model never changes: put it back");
            if (record is BftRecord.Identity founded && founded != identity)
            {
                throw new InvalidDataException($"the group was founded with {(founded.Machine == identity.Machine ? "other members or member keys" : $"machine = {founded.Machine}")}: put that back");
            }

            DurableIndex = Note(record, stored.Sequence);
            records.Add(record);
        }

        Durable = replay.Next.Previous;
        return records;
    }

    public void Add(BftRecord record)
    {
        if (record is BftRecord.Checkpointed stable)
        {
            _restated[stable.Checkpoint.State.Index] = Last;
        }

        byte[] payload = BftCodec.Encode(record);
        _unwritten.Add((new JournalRecord(payload, guarded: false), Note(record, Last.Next)));
        UnwrittenBytes += payload.Length;
    }

    /// <summary>Appends the oldest unwritten records. One append at a time: call <see cref="Appended"/> when it is durable.</summary>
    public void Write(IJournalCallback callback)
    {
        long bytes = 0;
        JournalRecord[] batch = [.. _unwritten.Select(each => each.Record).TakeWhile((record, position) => (bytes += record.PayloadBytes + RecordOverheadBytes) <= journal.MaxAppendBytes || position == 0)];
        _appending = batch.Length;
        journal.Append(stream, Durable.Next, batch, default, callback);
    }

    public void Appended()
    {
        (Durable, DurableIndex) = (Durable.Plus((ulong)_appending), _unwritten[_appending - 1].Index);
        UnwrittenBytes -= _unwritten.Take(_appending).Sum(each => (long)each.Record.PayloadBytes);
        _unwritten.RemoveRange(0, _appending);
    }

    public void Trim(ulong throughIndex)
    {
        while (_blocks.TryPeek(out var block) && block.Index <= throughIndex)
        {
            _blocks.Dequeue();
        }

        _restated.Remove(throughIndex, out JournalSequence keepFrom);
        keepFrom = _blocks.TryPeek(out var next) ? JournalSequence.Min(keepFrom, next.Sequence) : keepFrom;
        if (keepFrom > JournalSequence.First)
        {
            journal.DeleteThrough(stream, keepFrom.Previous);
        }
    }

    private ulong Note(BftRecord record, JournalSequence sequence)
    {
        ulong index = (record as BftRecord.Checkpointed)?.Checkpoint.State.Index ?? 0;
        if (record is BftRecord.BlockHeld held)
        {
            _blocks.Enqueue((sequence, index = held.Block.Index));
        }

        return AppendedIndex = Math.Max(AppendedIndex, index);
    }
}
