using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Causal;

namespace ActorPhysics.Nodes.Replicas.Causal;

/// <summary>
/// A causal replica's data: the newest checkpoint in the snapshot store, and the events since then in the journal. These two and the registry each say
/// enough of the others that the loss of one shows (docs/design/causal.md).
/// </summary>
/// <param name="registered">What the registry holds.</param>
/// <param name="register">Writes to the registry, and blocks until that is durable.</param>
internal sealed class CausalStorage(JournalStreamId stream, IJournal journal, ISnapshotStore snapshots, CausalCopy registered, Action<CausalCopy> register)
{
    private CausalCopy _registered = registered;
    private ulong _checkpoints;

    // Null without a checkpoint, and for one of release 0.2.0.
    private (ulong Member, JournalSequence Through)? _header;
    private bool _hasOtherMember;

    /// <summary>Final after <see cref="TakeOver"/>.</summary>
    public ulong Member { get; private set; } = registered.Member;

    /// <summary>The last durable record.</summary>
    public JournalSequence Last { get; private set; }

    /// <summary>What was appended since the last checkpoint was captured.</summary>
    public long JournalBytes { get; set; }

    /// <summary>What recovery found missing or could not read; null if nothing.</summary>
    public string? Loss { get; private set; }

    /// <summary>Whether the loss is that of the checkpoint, which a wrong snapshot store would explain as well.</summary>
    public bool LacksCheckpoint { get; private set; }

    /// <summary>Whether the data is whole, and the registry has forgotten whose it is.</summary>
    public bool WasForgotten => Loss is null && _hasOtherMember;

    /// <summary>The size of the store in the last checkpoint.</summary>
    public long StateBytes { get; private set; }

    /// <summary>The size of the last checkpoint.</summary>
    public long CheckpointBytes { get; private set; }

    /// <summary>Fills an empty history with what can be read, and writes nothing. Blocks.</summary>
    public void Recover(CausalHistory history)
    {
        JournalReplay replay = journal.Replay(stream);
        string? damage = (replay.Verdict as JournalVerdict.Corrupt)?.Detail;
        if (snapshots.List(stream.Group, stream.Replica) is [var newest, ..])
        {
            _checkpoints = newest.Position.Index.Value;
            damage = Restore(history, snapshots.Open(newest)) ?? damage;
        }

        JournalSequence covered = _header?.Through ?? default;
        _hasOtherMember = _header is { } header && header.Member != Member;
        foreach (ReplayedRecord record in replay.Records)
        {
            history.Replay(CausalCodec.DecodeEvents(record.Payload.Span, out ulong writer));
            _hasOtherMember |= record.Sequence > covered && writer != 0 && writer != Member;
            JournalBytes += record.Payload.Length;
        }

        Last = replay.Next.Previous;
        LacksCheckpoint = _checkpoints < _registered.Checkpoint || (replay.DeletedThrough > covered && (_checkpoints == 0 || _header is not null));
        JournalSequence reached = JournalSequence.Max(_registered.Journal, covered);
        Loss = damage
            ?? (LacksCheckpoint ? "the newest checkpoint is gone" : null)
            ?? (Last < reached ? $"the journal had reached record {reached.Value}, and has {Last.Value} now" : null)
            ?? (_hasOtherMember && _registered.HasData ? "the journal or the checkpoint is from another copy of the data" : null);
    }

    /// <summary>
    /// Follows <see cref="Recover"/>, and precedes every other write. After a loss the copy becomes a new member, because its log may lack sales, and
    /// so it must not vouch for the escrow accounts of its earlier runs. Blocks.
    /// </summary>
    /// <param name="unusedMember">Random, and not 0.</param>
    /// <param name="hasImported">Whether the history has gained events that are not stored.</param>
    public void TakeOver(CausalHistory history, ulong unusedMember, bool hasImported = false)
    {
        // Release 0.2.0 registered no data, so its lost journal looks like a new one.
        bool mayBeLost = !_registered.HasData && Last == JournalSequence.Zero && _header is null;
        if (Loss is not null || mayBeLost)
        {
            // First, because the checkpoint and the next append erase the signs of the loss.
            register(_registered = new CausalCopy(Member = unusedMember));
        }

        if (Loss is not null || _hasOtherMember || hasImported)
        {
            Write(history.Checkpoint(), Last);
        }

        Register(Last);
    }

    /// <summary>Tells the registry of the newest checkpoint and of a durable record. Blocks.</summary>
    public void Register(JournalSequence reached) => register(_registered = new CausalCopy(Member, JournalSequence.Max(reached, _registered.Journal), _checkpoints));

    /// <param name="isGuarded">Adds a small guarded record, with whose second copy the journal notices the loss of its end.</param>
    public JournalRecord[] RecordsOf(IReadOnlyList<CausalEvent> events, bool isGuarded)
    {
        var batch = new JournalRecord(CausalCodec.Encode(events, Member), guarded: false);
        return isGuarded ? [batch, new JournalRecord(CausalCodec.Encode([], Member), guarded: true)] : [batch];
    }

    /// <summary>One append at a time. Call <see cref="Appended"/> when it is durable.</summary>
    public void Append(JournalRecord[] records, IJournalCallback callback) => journal.Append(stream, Last.Next, records, default, callback);

    public void Appended(JournalRecord[] records) => (Last, JournalBytes) = (Last.Plus((ulong)records.Length), JournalBytes + records.Sum(record => record.PayloadBytes));

    /// <summary>Blocks until the checkpoint is durable, and deletes the earlier ones.</summary>
    /// <param name="through">The last durable record when it was captured.</param>
    public void Write(CausalCheckpoint checkpoint, JournalSequence through)
    {
        byte[] content = CausalCodec.Encode(checkpoint);
        var name = new SnapshotName(stream.Group, stream.Replica, new LogPosition(new LeaderEpoch(1), new LogIndex(_checkpoints + 1)));
        using (ISnapshotWriter writer = snapshots.Create(name, CausalCodec.EncodeHeader(Member, through.Value)))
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

    /// <summary>Returns the damage; null if there is none.</summary>
    private string? Restore(CausalHistory history, SnapshotOpening opening)
    {
        using ISnapshotReader? reader = opening.Reader;
        if (reader is null)
        {
            return string.Join(' ', opening.Notices.Select(notice => notice.Detail));
        }

        byte[] content = new byte[reader.LengthBytes];
        for (int offset = 0; offset < content.Length;)
        {
            offset += reader.Read(offset, content.AsSpan(offset)) is > 0 and var read ? read : throw new InvalidDataException("the checkpoint is cut short");
        }

        CausalCheckpoint checkpoint = CausalCodec.DecodeCheckpoint(content);
        history.Restore(checkpoint);
        _header = CausalCodec.DecodeHeader(reader.Header.Span) is var (member, through) ? (member, new JournalSequence(through)) : null;
        (StateBytes, CheckpointBytes) = (checkpoint.Image.Store.Length, content.Length);
        return null;
    }
}
