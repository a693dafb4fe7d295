using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Nodes.Storage.Journal;

/// <summary>
/// A look at a range of one stream, taken on the log thread in its turn; the reading itself happens on the caller's thread while the segments
/// are pinned. So a replica can be replayed while the others go on.
/// </summary>
internal sealed class ReplayPlan(StreamLog stream, JournalSequence first, JournalSequence last) : ILogWork, IDisposable
{
    private readonly ManualResetEventSlim _isReady = new();
    private readonly Dictionary<ulong, Segment> _segments = [];
    private readonly RecordIndex _locations = new();
    private JournalSequence _deletedThrough;
    private JournalSequence _lostFrom;
    private string _lostDetail = "";
    private string? _tornDetail;
    private GuardedPayload _guarded;
    private ulong _journal;
    private JournalFault? _fault;
    private JournalSequence _next;

    /// <summary>What made the reading end early, although the log was sound when it was opened.</summary>
    public string? NewLoss { get; private set; }

    public void RunOnLogThread(LogWriter writer)
    {
        if (last > stream.Last)
        {
            writer.Flush();
        }

        LogState state = writer.State;
        _journal = state.Journal;
        _deletedThrough = stream.DeletedThrough;
        _next = JournalSequence.Max(first, _deletedThrough.Next);
        _lostFrom = stream.LostFrom;
        _lostDetail = stream.LostDetail;
        _tornDetail = state.TornDetail;
        _guarded = stream.Guarded;
        _fault = writer.Fault;
        for (JournalSequence sequence = _next; sequence <= last && stream.TryLocate(sequence, out int position); sequence = sequence.Next)
        {
            RecordLocation location = stream.Index[position];
            _locations.Add(location);
            if (!_segments.ContainsKey(location.Segment))
            {
                Segment segment = state.SegmentOf(location.Segment);
                segment.Pin();
                _segments.Add(segment.Number, segment);
            }
        }

        _isReady.Set();
    }

    public void Abandon(JournalFault fault)
    {
        _fault = fault;
        _isReady.Set();
    }

    /// <summary>Waits for the log thread, then reads.</summary>
    /// <exception cref="StorageException">The journal is poisoned, or a file cannot be read.</exception>
    /// <exception cref="ObjectDisposedException">The journal is closed.</exception>
    public JournalEnd Read(Action<ReplayedRecord> visit)
    {
        _isReady.Wait();
        ObjectDisposedException.ThrowIf(_fault?.Kind == JournalFaultKind.Closed, typeof(WriteAheadJournal));
        if (_fault is { } fault)
        {
            throw new StorageException(StorageFaultKind.Poisoned, fault.Detail);
        }

        NewLoss = _locations.Count == 0 ? null : ReadRecords(visit);
        JournalVerdict verdict = NewLoss switch
        {
            { } damage => new JournalVerdict.Corrupt(damage, _next),
            null when _lostFrom > JournalSequence.Zero => new JournalVerdict.Corrupt(_lostDetail, _lostFrom),
            null when _tornDetail is { } torn => new JournalVerdict.TornTailCut(torn),
            _ => JournalVerdict.Clean.Instance,
        };
        return new JournalEnd(stream.Id, _deletedThrough, _next, verdict, _guarded.ToReplay());
    }

    public void Dispose()
    {
        foreach (Segment segment in _segments.Values)
        {
            segment.Unpin();
        }

        _segments.Clear();
        _isReady.Dispose();
    }

    private string? ReadRecords(Action<ReplayedRecord> visit)
    {
        var reader = new RecordReader(_journal);
        while (_locations.Count > 0)
        {
            RecordLocation location = _locations.RemoveFirst();
            Memory<byte> record = GC.AllocateUninitializedArray<byte>(location.SizeBytes);
            bool isSound;
            RecordHeader header;
            string? damage;
            try
            {
                isSound = reader.TryRead(_segments[location.Segment], location, record.Span, out header, out damage);
            }
            catch (Exception fault) when (DiskErrors.IsEnvironmental(fault))
            {
                throw new StorageException(
                    StorageFaultKind.Medium, $"The journal segment '{_segments[location.Segment].Path}' cannot be read: {fault.Message}", fault);
            }

            if (!isSound || header.Stream != stream.Id || header.Sequence != _next)
            {
                return damage ?? $"Segment {location.Segment}, offset {location.OffsetBytes}, holds another record than {_next} of {stream.Id}.";
            }

            visit(new ReplayedRecord(header.Sequence, record[RecordFormat.HeaderBytes..], header.Guarded));
            _next = _next.Next;
        }

        return null;
    }
}
