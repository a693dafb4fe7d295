using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;

namespace ActorPhysics.Nodes.Replicas.Paging;

/// <summary>Reads evicted pages from a replica's journal. It blocks.</summary>
internal sealed class PageReader(IReadableJournal journal, JournalStreamId stream)
{
    /// <exception cref="InvalidDataException">An entry is damaged or deleted.</exception>
    public LogEntry[] Read(LogPage page)
    {
        var entries = new LogEntry[page.Count];
        var last = new JournalSequence(page.LastRecord.Value);
        IReadOnlyList<ReplayedRecord> records = journal.Read(stream, new JournalSequence(page.FirstRecord.Value), last);
        foreach (ReplayedRecord record in records)
        {
            if (!HistoryEventCodec.TryDecode(record.Payload, out HistoryEvent? decoded, out _))
            {
                throw Damaged(page);
            }

            // An entry overwrites the pruned one that it replaced.
            IReadOnlyList<LogEntry> appended = (decoded as EntriesAppended)?.Entries ?? [];
            for (int i = 0; i < appended.Count; i++)
            {
                if (page.Contains(appended[i].Position.Index))
                {
                    entries[appended[i].Position.Index.DistanceFrom(page.First)] = appended[i];
                }
            }
        }

        return records is [.., var end] && end.Sequence == last && Array.TrueForAll(entries, static entry => entry is not null) ? entries : throw Damaged(page);
    }

    /// <summary>An entry of a log that no replica uses. One page at a time stays loaded.</summary>
    public LogEntry EntryAt(HistoryLog log, LogIndex index)
    {
        if (log.NeedsLoad(index) && log.Pages!.EvictedAt(index) is { } page)
        {
            log.Pages.UnloadExcept([]);
            log.Pages.Load(page, Read(page));
        }

        return log[index];
    }

    private InvalidDataException Damaged(LogPage page) =>
        new($"{stream}: entries {page.First.Value} to {page.Last.Value} are damaged or missing in the journal. Restart the node to repair the replica from its peers.");
}
