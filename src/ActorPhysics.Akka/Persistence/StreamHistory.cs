using ActorPhysics.Actors.Ports;

namespace ActorPhysics.Akka.Persistence;

/// <summary>
/// A stream of the journal port as the events of a persistent actor tell it. While the actor recovers, events are added; then they are folded, and from there on
/// this follows what the actor persists.
/// </summary>
internal sealed class StreamHistory(JournalStreamId stream)
{
    public const string NoOwner = "nobody";

    private readonly List<(StreamEvent Recorded, long Number)> _read = [];
    private readonly List<ReplayedRecord> _records = [];

    // Which message holds the records through a sequence, the oldest first.
    private readonly Queue<(JournalSequence Last, long Number)> _messages = new();
    private JournalVerdict.Corrupt? _damage;

    public JournalStreamId Stream { get; } = stream;

    /// <summary>The highest incarnation that wrote; 0 when none did.</summary>
    public ulong Incarnation { get; private set; }

    /// <summary>Who began last, for people.</summary>
    public string Owner { get; private set; } = NoOwner;

    public JournalSequence DeletedThrough { get; private set; }

    /// <summary>The sequence that the next append must carry.</summary>
    public JournalSequence Next { get; private set; } = JournalSequence.First;

    public LatestGuarded Guarded { get; private set; } = LatestGuarded.None.Instance;

    /// <summary>Takes an event that was read back.</summary>
    /// <param name="number">The message's own sequence number in the persistent actor's journal.</param>
    public void Add(StreamEvent recorded, long number)
    {
        Incarnation = Math.Max(Incarnation, recorded.Incarnation);
        Owner = recorded is IncarnationBegan began ? began.Owner : Owner;
        if (recorded is RecordsDiscarded discarded)
        {
            // What is trimmed stays in the journal; it need not stay in memory as well.
            _read.RemoveAll(read => read.Number <= discarded.VoidThrough
                || read.Recorded is RecordsDiscarded
                || (read.Recorded is RecordsAppended appended && appended.Last <= discarded.Through));
        }

        _read.Add((recorded, number));
    }

    /// <summary>All events were read. What was discarded is known first: only that explains why the oldest messages are gone.</summary>
    public JournalReplay Fold()
    {
        foreach (RecordsDiscarded discarded in _read.Select(read => read.Recorded).OfType<RecordsDiscarded>())
        {
            Discard(discarded.Through);
            if (discarded.GuardedAt > JournalSequence.Zero)
            {
                Guarded = new LatestGuarded.Known(discarded.GuardedAt, discarded.Guarded);
            }
        }

        foreach ((StreamEvent recorded, long number) in _read)
        {
            if (recorded is RecordsAppended appended)
            {
                Fold(appended, number);
            }
        }

        Next = JournalSequence.Max(Next, DeletedThrough.Next);
        var replay = new JournalReplay(
            Stream, [.. _records.Where(record => record.Sequence > DeletedThrough)], DeletedThrough, _damage ?? (JournalVerdict)JournalVerdict.Clean.Instance, Guarded);
        _read.Clear();
        _records.Clear();
        return replay;
    }

    /// <summary>Records are on their way to the journal.</summary>
    public void Append(RecordsAppended appended)
    {
        Next = appended.Last.Next;
        NoteGuarded(appended);
    }

    /// <summary>The journal took them, in the message of this number.</summary>
    public void Appended(RecordsAppended appended, long number) => _messages.Enqueue((appended.Last, number));

    public void Discard(JournalSequence through) => DeletedThrough = JournalSequence.Max(DeletedThrough, through);

    /// <summary>The last message that holds nothing but discarded records; 0 when there is none. It will not be named again.</summary>
    public long TakeObsoleteMessage()
    {
        long number = 0;
        while (_messages.TryPeek(out (JournalSequence Last, long Number) oldest) && oldest.Last <= DeletedThrough)
        {
            number = _messages.Dequeue().Number;
        }

        return number;
    }

    private void Fold(RecordsAppended appended, long number)
    {
        if (appended.First > Next && appended.First <= DeletedThrough.Next)
        {
            Next = appended.First;
        }

        if (appended.First != Next)
        {
            _damage ??= new JournalVerdict.Corrupt($"the journal goes on with {appended.First} instead of {Next}", Next);
            return;
        }

        // Whoever went on where something was lost knew of the loss, and wrote that down.
        _damage = null;
        foreach (JournalRecord record in appended.Records)
        {
            _records.Add(new ReplayedRecord(Next, record.Payload, record.Guarded));
            Next = Next.Next;
        }

        NoteGuarded(appended);
        _messages.Enqueue((appended.Last, number));
    }

    private void NoteGuarded(RecordsAppended appended)
    {
        for (int i = appended.Records.Count - 1; i >= 0; i--)
        {
            if (appended.Records[i].Guarded)
            {
                JournalSequence at = appended.First.Plus((ulong)i);
                bool isNewer = Guarded is not LatestGuarded.Known known || known.Sequence < at;
                Guarded = isNewer ? new LatestGuarded.Known(at, appended.Records[i].Payload) : Guarded;
                return;
            }
        }
    }
}
