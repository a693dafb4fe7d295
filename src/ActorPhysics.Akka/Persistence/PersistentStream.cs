using ActorPhysics.Core;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Akka.Persistence;

/// <summary>What a persistent actor lends its stream. Used within the actor's own handling of a message.</summary>
internal interface IStreamPersister
{
    /// <summary><c>PersistAsync</c>: events become durable one after another, never with a hole.</summary>
    void Persist(ReplicaEvent recorded, Action durable);

    /// <summary><c>DeferAsync</c>: runs when everything persisted so far is durable.</summary>
    void Defer(Action durable);

    /// <summary><c>DeleteMessages</c>.</summary>
    void Delete(long throughNumber);

    /// <summary>The sequence number of the message whose handler is running.</summary>
    long LastSequenceNr { get; }

    /// <summary>The journal's own limit, if it has one.</summary>
    int? MaxEventBytes => null;
}

/// <summary>
/// One persistent actor as a journal with one stream. What Akka.Persistence guarantees and this builds on: an actor has one write at the journal at a time, its
/// messages are numbered without gaps and become durable in that order; a handler runs when its message is durable; the first message that the journal
/// does not take ends the actor. A journal that is fit takes one message of a number only (<see cref="JournalProbe"/>).
/// </summary>
internal sealed class PersistentStream(StreamHistory history, ulong incarnation, IStreamPersister persister, JournalFence fence) : IReadableJournal
{
    private bool _isReplayed;

    /// <summary>The sequence that the next append must carry.</summary>
    public JournalSequence Next => history.Next;

    public IReadOnlyList<JournalStreamId> Streams => [history.Stream];

    // One message in a row of a table: databases take more, but not gladly.
    public int MaxAppendBytes => Math.Min(16 * 1024 * 1024, persister.MaxEventBytes ?? int.MaxValue);

    public JournalReplay Replay(JournalStreamId stream) => this.ReplayAll(stream);

    public IReadOnlyList<ReplayedRecord> Read(JournalStreamId stream, JournalSequence first, JournalSequence last) => history.Read(first, last);

    public JournalEnd Replay(JournalStreamId stream, Action<ReplayedRecord> visit)
    {
        Invariant.Require(stream == history.Stream && !_isReplayed, "JournalReplayedFirst", stream, static x => $"{x} was replayed, or belongs to another actor");
        _isReplayed = true;
        return history.Fold(visit);
    }

    public void Append(JournalStreamId stream, JournalSequence first, IReadOnlyList<JournalRecord> records, PersistTicket ticket, IJournalCallback callback)
    {
        Invariant.Require(_isReplayed, "JournalReplayedFirst", stream, static x => $"{x} was not replayed before its first append");
        Invariant.Require(first == history.Next, "JournalOrder", (first, history), static x => $"{x.first} does not follow, {x.history.Next} does");
        ArgumentOutOfRangeException.ThrowIfGreaterThan(records.Sum(record => (long)record.PayloadBytes + 64), MaxAppendBytes, nameof(records));
        if (records.Count == 0)
        {
            persister.Defer(() => fence.Count(() => callback.Durable(ticket)));
            return;
        }

        long writing = fence.Writing();
        var appended = new RecordsAppended(incarnation, first, records);
        history.Append(appended);
        persister.Persist(appended, () =>
        {
            history.Appended(appended, persister.LastSequenceNr);
            fence.Written(writing, () => callback.Durable(ticket));
        });
    }

    public void DeleteThrough(JournalStreamId stream, JournalSequence through)
    {
        Invariant.Require(_isReplayed, "JournalReplayedFirst", stream, static x => $"{x} was not replayed before its first deletion");
        Invariant.Require(through < history.Next, "JournalOrder", (through, history), static x => $"{x.through} was never appended, {x.history.Next} is next");
        if (through <= history.DeletedThrough)
        {
            return;
        }

        (JournalSequence at, ReadOnlyMemory<byte> payload) = history.Guarded is LatestGuarded.Known known ? (known.Sequence, known.Payload) : default;
        history.Discard(through);
        long obsolete = history.TakeObsoleteMessage();
        var discarded = new RecordsDiscarded(incarnation, through, at, payload, obsolete);
        long writing = fence.Writing();
        persister.Persist(discarded, () => fence.Written(writing, () =>
        {
            if (obsolete > 0)
            {
                persister.Delete(obsolete);
            }
        }));
    }
}
