using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Platform;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Storage.Journal;
using ActorPhysics.Nodes.Storage.Snapshots;
using ActorPhysics.Nodes.Verification;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Nodes.Storage;

/// <summary>Reads the standalone host's files for verification, and changes none.</summary>
internal static class FolderCopies
{
    /// <summary>Adds a node's data folder, or a journal folder alone; false if it is neither.</summary>
    /// <exception cref="StorageException">A running node uses it, or it cannot be read.</exception>
    public static bool TryAddFolder(this StoredData data, string folder, string journalFolder = NodeStorage.JournalFolder)
    {
        string journal = Path.Combine(folder, journalFolder);
        string snapshots = Path.Combine(folder, NodeStorage.SnapshotFolder);
        bool isNode = IsJournal(journal);
        if (isNode || IsJournal(folder))
        {
            AddJournal(data, folder, isNode ? journal : folder, hasSnapshots: isNode);
        }
        else if (Directory.Exists(Path.Combine(folder, NodeStorage.BirthFolder)))
        {
            data.Damage.Add(new Contradiction(null, folder, "It is a node's data folder, and its journal is missing."));
        }
        else
        {
            return false;
        }

        foreach (string file in Directory.Exists(snapshots) ? Directory.GetFiles(snapshots) : [])
        {
            data.TryAddSnapshot(file, folder);
        }

        return true;
    }

    public static bool TryAddSnapshot(this StoredData data, string file, string source)
    {
        if (!SnapshotFormat.TryParseFileName(Path.GetFileName(file), out SnapshotName name))
        {
            return false;
        }

        using var reader = FileSnapshotReader.TryOpen(PhysicalDisk.Instance.Open(file, DiskAccess.Read), name, verifiesContent: true, out string? damage);
        Span<byte> start = stackalloc byte[ReplicatedStateFormat.PeekBytes];
        start = start[..(reader?.Read(0, start) ?? 0)];
        if (ReplicatedStateFormat.IsCheckpoint(start))
        {
            start = ContentOf(reader!);
        }

        data.States.Add(VerifiedState.OfSnapshot(source, name, reader?.Header ?? default, start, damage, ReadAgain)
            .WithCheckpoint(name, start, Path.Combine(source, NodeStorage.StoreFolder)));
        return true;

        byte[] ReadAgain()
        {
            using var again = FileSnapshotReader.TryOpen(PhysicalDisk.Instance.Open(file, DiskAccess.Read), name, verifiesContent: true, out string? fault);
            return ContentOf(again ?? throw new InvalidDataException(fault));
        }
    }

    private static byte[] ContentOf(ISnapshotReader reader)
    {
        using var input = new SnapshotInput(reader);
        byte[] content = new byte[input.Length];
        input.ReadExactly(content);
        return content;
    }

    private static bool IsJournal(string folder) => Directory.Exists(folder)
        && Directory.EnumerateFiles(folder).Select(Path.GetFileName).Any(name => name is WriteAheadJournal.LockName or SqliteJournal.FileName || SegmentNames.TryParse(name!, out _));

    private static void AddJournal(StoredData data, string source, string folder, bool hasSnapshots)
    {
        try
        {
            data.OnDispose(FileLock.TakeShared(Path.Combine(folder, WriteAheadJournal.LockName)).Dispose);
            data.Journals.AddRange(File.Exists(Path.Combine(folder, SqliteJournal.FileName)) ? ReadSqlite(data, source, folder, hasSnapshots) : ReadWriteAhead(data, source, folder, hasSnapshots));
        }
        catch (Exception fault) when (fault is SqliteException or StorageException { Kind: StorageFaultKind.Missing or StorageFaultKind.Damaged })
        {
            data.Damage.Add(new Contradiction(null, source, fault.Message));
        }
        catch (IOException fault) when (FileLock.IsHeldElsewhere(fault))
        {
            throw new StorageException(StorageFaultKind.InUse, $"A running node uses '{source}'. Stop it, or verify a backup.", fault);
        }
    }

    private static IEnumerable<StoredJournal> ReadWriteAhead(StoredData data, string source, string folder, bool hasSnapshots)
    {
        var opening = JournalOpening.Read(PhysicalDisk.Instance, folder);
        IReadOnlyDictionary<ulong, Segment> segments = opening.OpenForReading();
        foreach (Segment segment in segments.Values)
        {
            data.OnDispose(segment.Dispose);
        }

        if (opening.Damage is [var first, ..] && !opening.Streams.Values.Any(stream => stream.IsLost))
        {
            data.Damage.Add(new Contradiction(null, source, $"{first} No retained record is known to be lost."));
        }

        var reader = new RecordReader(opening.Journal);
        return opening.Streams.Values.Select(stream => new StoredJournal(source, stream.Id, take => Read(stream, take), hasSnapshots));

        string? Read(RecoveredStream stream, Action<ReadOnlyMemory<byte>> take)
        {
            for (JournalSequence sequence = stream.DeletedThrough.Next; sequence <= stream.Last; sequence = sequence.Next)
            {
                RecordLocation location = stream.Locations[sequence.Value];
                if (reader.Read(segments[location.Segment], location, out _, out string? damage) is not { } record)
                {
                    return damage;
                }

                take(record.AsMemory(RecordFormat.HeaderBytes));
            }

            return stream.IsLost ? stream.LostDetail : null;
        }
    }

    /// <summary>Opening this journal finds its losses and writes them down, so it is done in a temporary copy.</summary>
    private static IEnumerable<StoredJournal> ReadSqlite(StoredData data, string source, string folder, bool hasSnapshots)
    {
        DirectoryInfo copy = Directory.CreateTempSubdirectory("actorphysics-verify-");
        data.OnDispose(() => copy.Delete(recursive: true));
        foreach (FileInfo file in new DirectoryInfo(folder).EnumerateFiles())
        {
            file.CopyTo(Path.Combine(copy.FullName, file.Name)).IsReadOnly = false;
        }

        SqliteJournal.Open(copy.FullName).Dispose();
        var store = SqliteStore.Open(Path.Combine(copy.FullName, SqliteJournal.FileName), out _);
        data.OnDispose(store.Dispose);
        return store.ReadStreams().Select(found => new StoredJournal(source, found.Stream, take => Read(found.Stream, found.Row, take), hasSnapshots));

        string? Read(JournalStreamId stream, SqliteStreamRow? row, Action<ReadOnlyMemory<byte>> take)
        {
            JournalSequence next = store.ReadRecords(stream, row?.DeletedThrough ?? default, record => take(record.Payload));
            return row is { LostFrom.Value: 0, Last: var last } && next > last ? null : $"record {next} is missing or fails its checksum";
        }
    }
}
