using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Hosting.Storage;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage.Journal;
using ActorPhysics.Nodes.Storage.Snapshots;
using ActorPhysics.Protocol.Membership;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Storage;

/// <summary>A node's data folder, taken for this process alone, with its journal and its snapshots.</summary>
internal sealed class NodeStorage : IDisposable
{
    internal const string JournalFolder = "journal";
    internal const string SnapshotFolder = "snapshots";
    internal const string StoreFolder = "store";
    internal const string BirthFolder = "births";

    /// <summary>Takes the place of <see cref="JournalFolder"/> in the Akka.NET host, whose records are different.</summary>
    internal const string EventFolder = "events";

    private const string HostingFolder = "hosting";
    private const string ManifestFolder = "manifest";

    private readonly DataFolder _folder;

    private NodeStorage(DataFolder folder, FileRegistry hosting, IJournal journal, ISnapshotStore snapshots)
    {
        _folder = folder;
        Hosting = hosting;
        Journal = journal;
        Snapshots = snapshots;
    }

    /// <summary>Which replicas were ordered here, what their groups are, and which are retired.</summary>
    internal FileRegistry Hosting { get; }

    /// <summary>When the folder was this process's.</summary>
    internal MonotonicTime TakenAt => _folder.TakenAt;

    internal IJournal Journal { get; }
    internal ISnapshotStore Snapshots { get; }

    /// <exception cref="StorageException">The folder is in use, another node's, or damaged; the message says which.</exception>
    internal static NodeStorage Open(NodeOptions options, ILogger logger, IDiskListener? listener)
    {
        var disk = new PhysicalDisk(listener);
        DataFolder folder = DataFolder.Open(disk, options.Node.DataDir, options.Cluster.Id, options.Node.Id);
        try
        {
            if (IsOfAkkaHost(folder.Path))
            {
                throw new NodeStartException($"'{folder.Path}' is the data folder of an Akka.NET node. Move its cluster to standalone nodes with backup and restore.");
            }

            RequireJournalKind(folder.Subfolder(JournalFolder), options.Journal.Kind);
            FileRegistry hosting = FileRegistry.Open(disk, folder.Subfolder(HostingFolder), GroupPlan.ClusterOf(options.Cluster).Value);
            hosting.MakeDurable();
            if (options.Journal.Kind == JournalKind.Memory)
            {
                return new NodeStorage(folder, hosting, new MemoryJournal(), new MemorySnapshotStore());
            }

            // The journal is opened last: a failure after it would leave it locked.
            FileSnapshotStore snapshots = NewSnapshots(disk, folder, logger);
            IJournal journal = options.Journal.Kind == JournalKind.Sqlite
                ? SqliteJournal.Open(disk, folder.Subfolder(JournalFolder), logger)
                : WriteAheadJournal.Open(disk, folder.Subfolder(JournalFolder), OptionsOf(options.Journal), logger);
            return new NodeStorage(folder, hosting, journal, snapshots);
        }
        catch
        {
            folder.IsUnused = true;
            folder.Dispose();
            throw;
        }
    }

    public static bool IsOfAkkaHost(string folder) =>
        DataFolder.Exists(folder) && Directory.Exists(Path.Combine(folder, EventFolder)) && !Directory.Exists(Path.Combine(folder, JournalFolder));

    /// <summary>Reads the journal of a stopped node without changing it.</summary>
    /// <exception cref="StorageException">The folder holds no journal that can be read, or a live process uses it.</exception>
    internal static IReadOnlyList<JournalReplay> Inspect(string dataFolder)
    {
        string journal = Path.Combine(dataFolder, JournalFolder);
        if (!Directory.Exists(journal))
        {
            throw new StorageException(StorageFaultKind.Missing, $"'{dataFolder}' is no node's data folder: it has no journal");
        }

        if (!File.Exists(Path.Combine(journal, SqliteJournal.FileName)))
        {
            return WriteAheadJournal.Inspect(journal);
        }

        using SqliteJournal database = SqliteJournal.Open(journal);
        return [.. database.Streams.Select(database.Replay)];
    }

    /// <summary>The recoveries that the list of replicas of a stopped node knows of: of each group the last.</summary>
    /// <exception cref="StorageException">The list cannot be read.</exception>
    internal static IReadOnlyList<GroupRecovery> InspectRecoveries(string dataFolder)
    {
        string hosting = Path.Combine(dataFolder, HostingFolder);
        if (!Directory.Exists(hosting))
        {
            return [];
        }

        using FileRegistry book = FileRegistry.Inspect(PhysicalDisk.Instance, hosting);
        return [.. book.Pages.Values.Select(page => page.Recovery).OfType<GroupRecovery>()];
    }

    /// <summary>The journals of a stopped node's causal spaces, by name.</summary>
    public static IReadOnlyList<(string Space, JournalReplay Journal)> InspectCausal(string dataFolder)
    {
        string hosting = Path.Combine(dataFolder, HostingFolder);
        using FileRegistry? registry = Directory.Exists(hosting) ? FileRegistry.Inspect(PhysicalDisk.Instance, hosting) : null;
        CausalItem[] spaces = [.. registry?.Causal.Values.Where(item => !item.Space.IsDeleted) ?? []];
        return spaces is [] ? [] : [.. spaces.Join(Inspect(dataFolder), item => item.Group, replay => replay.Stream.Group, (item, replay) => (item.Space.Name, replay))];
    }

    /// <inheritdoc cref="DataFolder.IsUnused"/>
    internal void MarkUnused() => _folder.IsUnused = true;

    internal ManifestFile ManifestFor(NodeOptions options) => new(_folder.Disk, _folder.Subfolder(ManifestFolder), options);

    /// <summary>Whether the replica is known to have run from this folder.</summary>
    internal bool HasRun(JournalStreamId replica) => File.Exists(MarkOf(replica));

    /// <summary>
    /// Notes, durably, that replicas have run from this folder: in crash-stop that alone tells a restarted replica, whose memory is gone, from a
    /// new one; in crash-recovery it tells a journal that was lost from one that never was.
    /// </summary>
    internal void NoteRuns(params IReadOnlyCollection<JournalStreamId> replicas)
    {
        foreach (JournalStreamId replica in replicas)
        {
            string mark = MarkOf(replica);
            if (!File.Exists(mark))
            {
                // It is empty: its name is all that it says, and that is the folder's.
                new FileStream(mark, FileMode.OpenOrCreate, FileAccess.Write).Dispose();
            }
        }

        // A mark that exists already may never have been synced.
        _folder.Disk.SyncFolder(_folder.Subfolder(BirthFolder));
    }

    private string MarkOf(JournalStreamId replica) => Path.Combine(_folder.Subfolder(BirthFolder), $"{replica.Group}-{replica.Replica}");

    public void Dispose()
    {
        (Journal as IDisposable)?.Dispose();
        (Snapshots as IDisposable)?.Dispose();
        Hosting.Dispose();
        _folder.Dispose();
    }

    /// <summary>A journal of another kind would start empty beside the one that holds the data.</summary>
    private static void RequireJournalKind(string folder, JournalKind kind)
    {
        bool hasSqlite = File.Exists(Path.Combine(folder, SqliteJournal.FileName));
        bool hasWriteAhead = PromiseBook.Exists(PhysicalDisk.Instance, folder);
        bool hasThisKind = kind == JournalKind.Sqlite ? hasSqlite : kind != JournalKind.Memory && hasWriteAhead;
        if ((hasSqlite || hasWriteAhead) && !hasThisKind)
        {
            throw new NodeStartException(
                $"The journal in '{folder}' is of another kind: set journal.kind = {(hasSqlite ? "sqlite" : "write-ahead")}. "
                + "To change the kind, replace this node with a new one (docs/operations/membership.md).");
        }
    }

    internal static FileSnapshotStore NewSnapshots(IDisk disk, DataFolder folder, ILogger logger) =>
        new(disk, folder.Subfolder(SnapshotFolder), FileSnapshotStore.DefaultChunkBytes, logger);

    internal static WriteAheadJournalOptions OptionsOf(JournalSettings settings) => new()
    {
        SegmentBytes = settings.SegmentBytes,
        FirstSegmentBytes = 2 * 1024 * 1024,
        ReserveBytes = settings.DiskReserveBytes,
        SpinIterations = settings.SpinIterations ?? WriteAheadJournalOptions.DefaultSpinIterations,
        DiskFullRetry = settings.DiskFullRetry,
        UsesAllocatedRoom = true,
    };
}
