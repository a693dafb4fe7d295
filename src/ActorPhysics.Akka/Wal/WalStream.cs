using ActorPhysics.Akka.Persistence;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Runtime;
using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Akka.Wal;

/// <summary>The events of one persistence id. It takes one write at a time, and only the next sequence number. Used within the <see cref="WalJournal"/>.</summary>
internal sealed class WalStream(WalStore store, JournalStreamId id, IActorRef journal, WorkThreads readers) : IJournalCallback
{
    private const int RecordOverheadBytes = 64;
    private const int EventsPerRead = 128;
    private const long Unopened = -1;

    private readonly Lock _opening = new();
    private readonly Queue<ReplayMessages> _deferred = new();

    /// <summary>The last durable event. The first replay sets it, in the background.</summary>
    private long _highest = Unopened;
    private long _deleted;

    private WriteMessages? _write;
    private Exception? _writeFailure;
    private int _openAppends;

    internal sealed record AppendEnded(WalStream Stream, long Last, JournalFault? Fault) : INoSerializationVerificationNeeded;

    private long Highest => Volatile.Read(ref _highest);
    private long Deleted => Volatile.Read(ref _deleted);

    public void Write(WriteMessages request, List<IPersistentRepresentation> events)
    {
        long next = events[0].SequenceNr;
        if (_write is not null || next != Highest + 1)
        {
            throw new InvalidOperationException($"event {next} is not the next one of {events[0].PersistenceId}");
        }

        foreach (List<JournalRecord> records in Encode(events))
        {
            store.Log.Append(id, new JournalSequence((ulong)next), records, new PersistTicket((ulong)(next + records.Count - 1)), this);
            next += records.Count;
            _openAppends++;
        }

        (_write, _writeFailure) = (request, null);
    }

    public void OnAppendEnded(AppendEnded ended)
    {
        if (ended.Fault is null)
        {
            Volatile.Write(ref _highest, ended.Last);
        }
        else if (ended.Fault.Kind == JournalFaultKind.Poisoned)
        {
            store.Fail(ended.Fault.Detail);
        }

        _writeFailure ??= ended.Fault is null ? null : new IOException(ended.Fault.Detail);
        if (--_openAppends == 0)
        {
            _write?.Reply(_writeFailure);
            _write = null;
            while (_deferred.TryDequeue(out ReplayMessages? replay))
            {
                Replay(replay);
            }
        }
    }

    public void Replay(ReplayMessages request)
    {
        if (_write is not null && request.ToSequenceNr > Highest)
        {
            // An actor that restarts must see the last write of its predecessor.
            _deferred.Enqueue(request);
            return;
        }

        readers.Run(() => request.PersistentActor.Tell(Read(request), ActorRefs.NoSender));
    }

    /// <summary>A crash may undo the deletion. Replicas ignore the events that they have trimmed.</summary>
    public void Delete(DeleteMessagesTo request)
    {
        Volatile.Write(ref _deleted, Math.Clamp(request.ToSequenceNr, Deleted, Highest));
        store.Log.DeleteThrough(id, new JournalSequence((ulong)Deleted));
        request.PersistentActor.Tell(new DeleteMessagesSuccess(request.ToSequenceNr), ActorRefs.NoSender);
    }

    void IJournalCallback.Durable(PersistTicket ticket) => journal.Tell(new AppendEnded(this, (long)ticket.Value, Fault: null), ActorRefs.NoSender);

    void IJournalCallback.Failed(PersistTicket ticket, JournalFault fault) => journal.Tell(new AppendEnded(this, (long)ticket.Value, fault), ActorRefs.NoSender);

    /// <summary>As few appends as the log's size limit allows.</summary>
    private List<List<JournalRecord>> Encode(List<IPersistentRepresentation> events)
    {
        List<List<JournalRecord>> appends = [];
        int room = 0;
        foreach (IPersistentRepresentation stored in events)
        {
            JournalRecord record = WalFormat.Encode(stored.Payload);
            int bytes = record.PayloadBytes + RecordOverheadBytes;
            if (bytes > room)
            {
                appends.Add([]);
                room = bytes <= store.Log.MaxAppendBytes ? store.Log.MaxAppendBytes : throw new IOException($"an event of {bytes} bytes needs a larger {WalSettings.Plugin}.segment-bytes");
            }

            appends[^1].Add(record);
            room -= bytes;
        }

        return appends;
    }

    /// <summary>Sends the events, and returns the reply that ends the replay.</summary>
    private object Read(ReplayMessages request)
    {
        long left = request.Max;
        try
        {
            return new RecoverySuccess(TryOpen(Send) ?? ReadRange(request, Send));
        }
        catch (Exception failure)
        {
            return new ReplayMessagesFailure(failure);
        }

        void Send(ReplayedRecord record)
        {
            long number = (long)record.Sequence.Value;
            if (number >= request.FromSequenceNr && number <= request.ToSequenceNr && left-- > 0)
            {
                request.PersistentActor.Tell(new ReplayedMessage(new Persistent(WalFormat.Decode(record.Payload.Span), number, request.PersistenceId)), ActorRefs.NoSender);
            }
        }
    }

    /// <returns>The highest sequence number; null if the stream was open already.</returns>
    private long? TryOpen(Action<ReplayedRecord> visit)
    {
        lock (_opening)
        {
            if (Highest != Unopened)
            {
                return null;
            }

            JournalEnd end = store.Log.ReplayEach(id, visit);
            long highest = end.Verdict is JournalVerdict.Corrupt lost ? throw new IOException(store.DescribeLoss(lost.Detail)) : (long)end.Next.Value - 1;
            Volatile.Write(ref _deleted, (long)end.DeletedThrough.Value);
            Volatile.Write(ref _highest, highest);
            return highest;
        }
    }

    /// <summary>May run beside writes and deletions. Returns the highest sequence number at its start.</summary>
    private long ReadRange(ReplayMessages request, Action<ReplayedRecord> visit)
    {
        long highest = Highest;
        long end = Math.Min(request.ToSequenceNr, highest);
        for (long first = Math.Max(request.FromSequenceNr, Deleted + 1); first <= end; first += EventsPerRead)
        {
            long last = Math.Min(end, first + EventsPerRead - 1);
            long read = first - 1;
            foreach (ReplayedRecord record in ((IReadableJournal)store.Log).Read(id, new JournalSequence((ulong)first), new JournalSequence((ulong)last)))
            {
                read = (long)record.Sequence.Value;
                visit(record);
            }

            if (Math.Max(read, Deleted) < last)
            {
                throw new IOException(store.DescribeLoss($"Event {read + 1} of {id} cannot be read."));
            }
        }

        return highest;
    }
}
