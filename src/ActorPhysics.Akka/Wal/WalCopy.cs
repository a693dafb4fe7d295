using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Nodes.Storage;
using ActorPhysics.Nodes.Verification;

namespace ActorPhysics.Akka.Wal;

/// <summary>Reads the folder of the write-ahead log plugin for verification, without an actor system.</summary>
[Experimental("APINTERNAL")]
public static class WalCopy
{
    public static void Add(StoredData data, string folder)
    {
        int before = data.Journals.Count;
        if (!data.TryAddFolder(folder, NodeStorage.EventFolder))
        {
            data.Damage.Add(new Contradiction(null, folder, "It is a node's data folder, and its log is missing."));
        }

        List<StoredJournal> streams = data.Journals[before..];
        data.Journals.RemoveRange(before, streams.Count);
        foreach (StoredJournal events in streams)
        {
            if (events.Stream.Group != WalFormat.NodeGroup)
            {
                data.Journals.Add(events with { Read = take => ReadRecords(events, take) });
            }
            else if (events.Read(static _ => { }) is { } damage)
            {
                data.Damage.Add(new Contradiction(null, folder, damage));
            }
        }
    }

    // Events of a stale writer cannot exist here, so there are none to skip by number.
    private static string? ReadRecords(StoredJournal events, Action<ReadOnlyMemory<byte>> take)
    {
        string? damage = null;
        string? gap = DatabaseCopy.ReadRecords(
            (manifest, _, visit) => damage = events.Read(record =>
            {
                if (WalFormat.ManifestOf(record.Span) == manifest)
                {
                    visit((ReplicaEvent)WalFormat.Decode(record.Span));
                }
            }),
            take);
        return damage ?? gap;
    }
}
