using System.Globalization;
using ActorPhysics.Nodes.Storage.Journal;

namespace ActorPhysics.Nodes.Storage;

/// <summary>
/// Sets the log of an Akka.NET node aside with its snapshots and its store, and deletes them later. The caller holds the lock of the data folder.
/// See docs/design/damaged-log.md.
/// </summary>
/// <param name="store">This node's own folder within <c>store.dir</c>.</param>
internal sealed class DamagedFiles(IDisk disk, string dataFolder, string store, TimeProvider time)
{
    private const int MaxKept = 3;
    private const string NameFormat = "yyyyMMdd'T'HHmmss.fff'Z'";

    // Invariant: a kept folder has this subfolder exactly while its replacement is decided and unfinished.
    private const string NextLog = "next";

    private DateTimeOffset? _oldest;
    private Task? _deletion;

    public string Folder { get; } = Path.Combine(dataFolder, "damaged");

    /// <summary>Known after <see cref="Finish"/>.</summary>
    public bool AreKept => _oldest is not null;

    /// <summary>Why the files cannot be set aside; null if they can.</summary>
    public string? Obstacle => Array.Find([Log, Snapshots, store], IsElsewhere) is { } path ? $"'{path}' is a link or a volume of its own" : null;

    private string Log => Path.Combine(dataFolder, NodeStorage.EventFolder);

    private string Snapshots => Path.Combine(dataFolder, NodeStorage.SnapshotFolder);

    /// <summary>A store that may be on another volume is kept there.</summary>
    private string BesideStore => store + ".damaged";

    /// <summary>Puts a new log in place of the present files. One rename decides that, and <see cref="Finish"/> goes on after a crash.</summary>
    /// <param name="writeLog">Writes the new log durably into the given folder.</param>
    public void Replace(Action<string> writeLog)
    {
        string draft = Path.Combine(Folder, "draft");
        Delete(draft);

        // On a full disk, the old log's reserve is the only room for the new log.
        string reserve = Path.Combine(Log, SegmentNames.Reserve);
        if (disk.Exists(reserve))
        {
            disk.Delete(reserve);
            disk.SyncFolder(Log);
        }

        disk.CreateFolder(draft);
        File.Copy(Path.Combine(dataFolder, DataFolder.OwnerName), Path.Combine(draft, DataFolder.OwnerName));
        writeLog(Path.Combine(draft, NextLog));

        DateTimeOffset now = time.GetUtcNow();
        while (Directory.Exists(FolderOf(now)))
        {
            now = now.AddMilliseconds(1);
        }

        Move(draft, FolderOf(now));
        Finish();
    }

    /// <summary>Finishes a replacement that was decided. Call it before anything else reads the data folder.</summary>
    public void Finish()
    {
        foreach (string kept in KeptIn(Folder).Where(kept => Directory.Exists(Path.Combine(kept, NextLog))))
        {
            disk.SyncFolder(Folder);
            Move(store, KeptStoreOf(kept));
            Move(Snapshots, Path.Combine(kept, NodeStorage.SnapshotFolder));

            // Last, so that a release which knows nothing of this goes on refusing the folder.
            Move(Log, Path.Combine(kept, NodeStorage.EventFolder));
            MakeRoom(kept);
            Move(Path.Combine(kept, NextLog), Log);
        }

        string[] all = KeptIn(Folder);
        if (all.Length > 0)
        {
            // A process that was killed after the last rename has not synced it.
            Array.ForEach([.. all, dataFolder], disk.SyncFolder);
        }

        _oldest = all.Concat(KeptIn(BesideStore)).Min(TimeOf);
    }

    /// <summary>Deletes all kept files once the oldest has this age, without blocking. Returns what it waits for, or null if none is left.</summary>
    public string? Scrub(TimeSpan age)
    {
        if (_oldest is not { } since)
        {
            return null;
        }

        // A clock that went back must not extend the time.
        DateTimeOffset now = time.GetUtcNow();
        if (_deletion is null && now >= since && now < since + age)
        {
            return string.Create(CultureInfo.InvariantCulture, $"the damaged files in '{Folder}' are kept until {since + age:u}");
        }

        _deletion ??= Task.Run(() => Array.ForEach([BesideStore, Folder], Delete));
        if (_deletion.Exception?.InnerException is { } fault)
        {
            _deletion = null;
            return $"the damaged files cannot be deleted: {fault.Message}";
        }

        return _deletion.IsCompletedSuccessfully ? null : "the damaged files are being deleted";
    }

    private static bool IsElsewhere(string path) =>
        new DirectoryInfo(path).LinkTarget is not null || Array.Exists(Directory.GetLogicalDrives(), mount => mount == path);

    private static DateTimeOffset? TimeOf(string kept) =>
        DateTimeOffset.TryParseExact(Path.GetFileName(kept), NameFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var at)
            ? at
            : null;

    /// <summary>Oldest first.</summary>
    private static string[] KeptIn(string folder) =>
        Directory.Exists(folder) ? [.. Directory.GetDirectories(folder).Where(kept => TimeOf(kept) is not null).Order(StringComparer.Ordinal)] : [];

    private string FolderOf(DateTimeOffset at) => Path.Combine(Folder, at.ToString(NameFormat, CultureInfo.InvariantCulture));

    private string KeptStoreOf(string kept)
    {
        string usual = Path.Combine(dataFolder, NodeStorage.StoreFolder);
        return Path.GetDirectoryName(store) == usual && !IsElsewhere(usual)
            ? Path.Combine(kept, NodeStorage.StoreFolder, Path.GetFileName(store))
            : Path.Combine(BesideStore, Path.GetFileName(kept));
    }

    /// <summary>The node is about to fetch its state again. Its old state gives way to that if it must, since the peers have a newer one.</summary>
    private void MakeRoom(string newest)
    {
        foreach (string old in KeptIn(Folder).Where(kept => kept != newest).SkipLast(MaxKept - 1))
        {
            Delete(KeptStoreOf(old));
            Delete(old);
        }

        if (Array.Exists([newest, KeptStoreOf(newest)], LacksRoomForCopy))
        {
            foreach (string kept in KeptIn(Folder))
            {
                Delete(KeptStoreOf(kept));
                Delete(Path.Combine(kept, NodeStorage.SnapshotFolder));
            }
        }
    }

    /// <summary>A store needs twice its size while it is rewritten.</summary>
    private bool LacksRoomForCopy(string folder) => Directory.Exists(folder)
        && disk.AvailableBytes(folder) < 2 * new DirectoryInfo(folder).EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Length);

    /// <summary>Also syncs a move that a killed process has made.</summary>
    private void Move(string from, string to)
    {
        if (Directory.Exists(from))
        {
            disk.CreateFolder(Path.GetDirectoryName(to)!);
            Directory.Move(from, to);
        }

        foreach (string parent in new[] { to, from }.Select(path => Path.GetDirectoryName(path)!).Where(Directory.Exists))
        {
            disk.SyncFolder(parent);
        }
    }

    private void Delete(string folder)
    {
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true);
            disk.SyncFolder(Path.GetDirectoryName(folder)!);
        }
    }
}
