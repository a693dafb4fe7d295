namespace ActorPhysics.Nodes.Replicas.Ports;

/// <summary>A journal whose streams need not fit in memory. Both methods block, and may be called on any thread but the journal's.</summary>
internal interface IReadableJournal : IJournal
{
    /// <summary>As <see cref="IJournal.Replay"/>, but hands over the records one by one and keeps none.</summary>
    JournalEnd Replay(JournalStreamId stream, Action<ReplayedRecord> visit);

    /// <summary>The durable records of a range that are not deleted, up to the first damaged one. The stream may be appended to meanwhile.</summary>
    /// <exception cref="JournalUnavailableException">A later attempt may succeed.</exception>
    IReadOnlyList<ReplayedRecord> Read(JournalStreamId stream, JournalSequence first, JournalSequence last);
}

/// <summary>A <see cref="JournalReplay"/> without its records.</summary>
internal sealed record JournalEnd(
    JournalStreamId Stream, JournalSequence DeletedThrough, JournalSequence Next, JournalVerdict Verdict, LatestGuarded Guarded);

/// <summary>The journal's database did not answer a read.</summary>
internal sealed class JournalUnavailableException(string message, Exception? cause = null) : IOException(message, cause);

/// <summary>Converts between the two forms of replay.</summary>
internal static class JournalReplays
{
    /// <summary>Replays any journal, in bounded memory if it can.</summary>
    internal static JournalEnd ReplayEach(this IJournal journal, JournalStreamId stream, Action<ReplayedRecord> visit) =>
        journal is IReadableJournal readable ? readable.Replay(stream, visit) : journal.Replay(stream).Visit(visit);

    internal static JournalEnd Visit(this JournalReplay replay, Action<ReplayedRecord> visit)
    {
        foreach (ReplayedRecord record in replay.Records)
        {
            visit(record);
        }

        return new JournalEnd(replay.Stream, replay.DeletedThrough, replay.Next, replay.Verdict, replay.Guarded);
    }

    public static JournalReplay ReplayAll(this IReadableJournal journal, JournalStreamId stream)
    {
        var records = new List<ReplayedRecord>();
        JournalEnd end = journal.Replay(stream, records.Add);
        return new JournalReplay(stream, records, end.DeletedThrough, end.Verdict, end.Guarded);
    }
}
