using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Akka.Persistence;

/// <summary>
/// A stream of the journal port as the events of a persistent actor tell it. While the actor recovers, events are added; then they are folded, and from there on
/// this follows what the actor persists. It remembers which messages hold which records, and reads them again when asked.
/// </summary>
/// <param name="read">As <see cref="MessageReader.Read"/>.</param>
internal sealed class StreamHistory(JournalStreamId stream, Func<long, long, Dictionary<long, RecordsAppended>> read)
{
    public const string NoOwner = "nobody";

    // So much of the recovery is kept, which spares short streams a second read.
    private const int MaxKeptBytes = 256 * 1024;
    private const int ReadBytes = 1024 * 1024;

    private readonly List<PersistedRun> _recovered = [];

    // Invariant: their records ascend. Locked, because reads come from other threads.
    private readonly List<PersistedRun> _runs = [];
    private RecordsDiscarded? _discarded;
    private long _recoveredBytes;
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
    public void Add(ReplicaEvent recorded, long number)
    {
        Incarnation = Math.Max(Incarnation, recorded.Incarnation);
        Owner = recorded is IncarnationBegan began ? began.Owner : Owner;
        if (recorded is RecordsDiscarded discarded)
        {
            // What is trimmed stays in the journal; it need not stay in memory as well.
            _recovered.RemoveAll(run => run.LastNumber <= discarded.VoidThrough || run.Last <= discarded.Through);
            (_discarded, _recoveredBytes) = (discarded, _recovered.Sum(run => run.Bytes));
        }
        else if (recorded is RecordsAppended appended)
        {
            var run = PersistedRun.Of(appended, number);
            _recoveredBytes += run.Bytes;
            (run with { Guarded = GuardedIn(appended), Message = _recoveredBytes <= MaxKeptBytes ? appended : null }).AddTo(_recovered);
        }
    }

    /// <summary>All events were read. What was discarded is known first: only that explains why the oldest messages are gone. Blocks.</summary>
    /// <exception cref="JournalUnavailableException">The messages cannot be read again.</exception>
    public JournalEnd Fold(Action<ReplayedRecord> visit)
    {
        if (_discarded is { } discarded)
        {
            Discard(discarded.Through);
            NoteGuarded(discarded.GuardedAt > JournalSequence.Zero ? new LatestGuarded.Known(discarded.GuardedAt, discarded.Guarded) : null);
        }

        PersistedRun[] sound = [.. _recovered.Where(TryContinueWith)];
        _recovered.Clear();
        _recovered.TrimExcess();
        Next = JournalSequence.Max(Next, DeletedThrough.Next);
        if (!TryVisit(sound, DeletedThrough.Next, Next.Previous, visit))
        {
            throw new JournalUnavailableException($"{Stream}: the journal changed during the recovery");
        }

        lock (_runs)
        {
            _runs.AddRange(sound.Select(run => run with { Message = null, Guarded = null }));
        }

        return new JournalEnd(Stream, DeletedThrough, Next, _damage ?? (JournalVerdict)JournalVerdict.Clean.Instance, Guarded);
    }

    /// <inheritdoc cref="IReadableJournal.Read"/>
    public List<ReplayedRecord> Read(JournalSequence first, JournalSequence last)
    {
        while (true)
        {
            PersistedRun[] runs;
            lock (_runs)
            {
                first = JournalSequence.Max(first, DeletedThrough.Next);
                int found = _runs.BinarySearch(new PersistedRun { Last = first },
                    Comparer<PersistedRun>.Create(static (a, b) => a.Last.CompareTo(b.Last)));
                runs = [.. _runs.Skip(found < 0 ? ~found : found).TakeWhile(run => run.First <= last)];
            }

            var records = new List<ReplayedRecord>();
            bool isWhole = TryVisit(runs, first, last, records.Add);
            lock (_runs)
            {
                // A message that a trim deleted during the read is no damage, and the records after it still exist.
                if (isWhole || first > DeletedThrough)
                {
                    return records;
                }
            }
        }
    }

    /// <summary>Records are on their way to the journal.</summary>
    public void Append(RecordsAppended appended)
    {
        Next = appended.Last.Next;
        NoteGuarded(GuardedIn(appended));
    }

    /// <summary>The journal took them, in the message of this number.</summary>
    public void Appended(RecordsAppended appended, long number)
    {
        lock (_runs)
        {
            PersistedRun.Of(appended, number).AddTo(_runs);
        }
    }

    public void Discard(JournalSequence through) => DeletedThrough = JournalSequence.Max(DeletedThrough, through);

    /// <summary>The last message that holds nothing but discarded records; 0 when there is none. It will not be named again.</summary>
    public long TakeObsoleteMessage()
    {
        lock (_runs)
        {
            int obsolete = _runs.TakeWhile(run => run.Last <= DeletedThrough).Count();
            long number = obsolete == 0 ? 0 : _runs[obsolete - 1].LastNumber;
            _runs.RemoveRange(0, obsolete);
            return number;
        }
    }

    private bool TryContinueWith(PersistedRun run)
    {
        if (run.First > Next && run.First <= DeletedThrough.Next)
        {
            Next = run.First;
        }

        if (run.First != Next)
        {
            _damage ??= new JournalVerdict.Corrupt($"the journal goes on with {run.First} instead of {Next}", Next);
            return false;
        }

        // Whoever went on where something was lost knew of the loss, and wrote that down.
        _damage = null;
        Next = run.Last.Next;
        NoteGuarded(run.Guarded);
        return true;
    }

    /// <summary>Visits the runs' records within a range. Returns false at a message that is gone, or that another incarnation has written since.</summary>
    private bool TryVisit(ReadOnlySpan<PersistedRun> runs, JournalSequence first, JournalSequence last, Action<ReplayedRecord> visit)
    {
        Dictionary<long, RecordsAppended> messages = [];
        long readThrough = 0;
        for (; runs is [var run, ..]; runs = runs[1..])
        {
            if (run.Message is null && run.LastNumber > readThrough)
            {
                readThrough = EndOfRead(runs);
                messages = read(run.FirstNumber, readThrough);
            }

            // Void messages at the start of a run may be deleted at any time.
            for (long number = Math.Max(run.FirstNumber, (_discarded?.VoidThrough ?? 0) + 1); number <= run.LastNumber; number++)
            {
                if ((run.Message ?? messages.GetValueOrDefault(number)) is not { } message || message.Incarnation != run.Incarnation)
                {
                    return false;
                }

                JournalSequence next = message.First;
                foreach (JournalRecord record in message.Records)
                {
                    if (first <= next && next <= last)
                    {
                        visit(new ReplayedRecord(next, record.Payload, record.Guarded));
                    }

                    next = next.Next;
                }
            }
        }

        return true;
    }

    /// <summary>A read ends before messages that belong to no run, since their size is unknown.</summary>
    private static long EndOfRead(ReadOnlySpan<PersistedRun> runs)
    {
        int count = 1;
        for (long bytes = runs[0].Bytes; count < runs.Length && bytes < ReadBytes && runs[count].FirstNumber == runs[count - 1].LastNumber + 1; count++)
        {
            bytes += runs[count].Bytes;
        }

        return runs[count - 1].LastNumber;
    }

    private void NoteGuarded(LatestGuarded.Known? guarded)
    {
        if (guarded is not null && (Guarded is not LatestGuarded.Known known || known.Sequence < guarded.Sequence))
        {
            Guarded = guarded;
        }
    }

    private static LatestGuarded.Known? GuardedIn(RecordsAppended appended)
    {
        for (int i = appended.Records.Count - 1; i >= 0; i--)
        {
            if (appended.Records[i].Guarded)
            {
                // A copy, so that the message's buffer can go.
                return new LatestGuarded.Known(appended.First.Plus((ulong)i), appended.Records[i].ToArray());
            }
        }

        return null;
    }
}
