using ActorPhysics.Actors.Ports;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Wire.Causal;

namespace ActorPhysics.Actors.Causal;

/// <summary>A causal replica's data: the newest checkpoint in the snapshot store, and the events since then in the journal.</summary>
internal sealed class CausalStorage(JournalStreamId stream, IJournal journal, ISnapshotStore snapshots)
{
    private ulong _checkpoints;

    /// <summary>The last durable record.</summary>
    public JournalSequence Last { get; private set; }

    /// <summary>What was appended since the last checkpoint was captured.</summary>
    public long JournalBytes { get; set; }

    /// <summary>What recovery could not read; null if nothing.</summary>
    public string? Damage { get; private set; }

    /// <summary>The size of the store in the last checkpoint.</summary>
    public long StateBytes { get; private set; }

    /// <summary>The size of the last checkpoint.</summary>
    public long CheckpointBytes { get; private set; }

    /// <summary>Fills an empty history. Blocks.</summary>
    /// <exception cref="InvalidDataException">The snapshot store lacks the checkpoint, which suggests that it is the wrong store.</exception>
    public void Recover(CausalHistory history)
    {
        JournalReplay replay = journal.Replay(stream);
        Damage = (replay.Verdict as JournalVerdict.Corrupt)?.Detail;
        if (snapshots.List(stream.Group, stream.Replica) is [var newest, ..])
        {
            _checkpoints = newest.Position.Index.Value;
            Restore(history, snapshots.Open(newest));
        }
        else if (replay.DeletedThrough > JournalSequence.Zero)
        {
            throw new InvalidDataException("the journal is trimmed, and the snapshot store has no checkpoint");
        }

        foreach (ReplayedRecord record in replay.Records)
        {
            history.Replay(CausalCodec.DecodeEvents(record.Payload.Span));
            JournalBytes += record.Payload.Length;
        }

        Last = replay.Next.Previous;
    }

    /// <summary>One append at a time. Call <see cref="Appended"/> when it is durable.</summary>
    public void Append(byte[] record, IJournalCallback callback) => journal.Append(stream, Last.Next, [new JournalRecord(record, guarded: false)], default, callback);

    public void Appended(byte[] record) => (Last, JournalBytes) = (Last.Next, JournalBytes + record.Length);

    /// <summary>Blocks until the checkpoint is durable, and deletes the earlier ones.</summary>
    public void Write(CausalCheckpoint checkpoint)
    {
        byte[] content = CausalCodec.Encode(checkpoint);
        var name = new SnapshotName(stream.Group, stream.Replica, new LogPosition(new LeaderEpoch(1), new LogIndex(_checkpoints + 1)));
        using (ISnapshotWriter writer = snapshots.Create(name, header: default))
        {
            writer.Write(content);
            writer.Complete();
        }

        (_checkpoints, StateBytes, CheckpointBytes) = (_checkpoints + 1, checkpoint.Image.Store.Length, content.Length);
        snapshots.KeepNewest(stream.Group, stream.Replica, count: 1);
    }

    public void TrimJournal(JournalSequence through)
    {
        if (through > JournalSequence.Zero)
        {
            journal.DeleteThrough(stream, through);
        }
    }

    private void Restore(CausalHistory history, SnapshotOpening opening)
    {
        using ISnapshotReader? reader = opening.Reader;
        if (reader is null)
        {
            Damage = string.Join(' ', opening.Notices.Select(notice => notice.Detail));
            return;
        }

        byte[] content = new byte[reader.LengthBytes];
        for (int offset = 0; offset < content.Length;)
        {
            offset += reader.Read(offset, content.AsSpan(offset)) is > 0 and var read ? read : throw new InvalidDataException("the checkpoint is cut short");
        }

        CausalCheckpoint checkpoint = CausalCodec.DecodeCheckpoint(content);
        history.Restore(checkpoint);
        (StateBytes, CheckpointBytes) = (checkpoint.Image.Store.Length, content.Length);
    }
}
