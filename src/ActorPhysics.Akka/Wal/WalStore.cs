using System.Runtime.CompilerServices;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage;
using ActorPhysics.Nodes.Storage.Journal;
using ActorPhysics.Nodes.Storage.Snapshots;
using Akka.Actor;
using Akka.Event;

namespace ActorPhysics.Akka.Wal;

/// <summary>A node's write-ahead log and snapshot files. The lock on their folder admits one system, so its replicas need no fencing checks.</summary>
internal sealed class WalStore(DataFolder folder, FileSnapshotStore snapshots, WriteAheadJournal log, DamagedFiles damaged) : IDisposable
{
    private const int EventOverheadBytes = 1024;

    private static readonly ConditionalWeakTable<ActorSystem, WalStore> BySystem = [];

    private readonly TaskCompletionSource<string> _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public string Folder => folder.Path;
    public string StoreFolder => Path.Combine(Folder, NodeStorage.StoreFolder);
    public ISnapshotStore Snapshots => snapshots;
    public WriteAheadJournal Log => log;
    public DamagedFiles Damaged => damaged;

    /// <summary>How much a replica may put into one event.</summary>
    public int MaxEventBytes => log.MaxAppendBytes - EventOverheadBytes;

    /// <summary>Gives the reason once a write or an fsync has failed. Nothing becomes durable after that until the node restarts.</summary>
    public Task<string> Failure => _failure.Task;

    /// <summary>The store that the system's node has opened, if any.</summary>
    public static WalStore? Of(ActorSystem system) => BySystem.TryGetValue(system, out WalStore? store) ? store : null;

    /// <summary>Opens the store, and repairs a damaged log first.</summary>
    /// <exception cref="JournalUnfitException">The folder is in use, another node's, not writable, or damaged beyond repair.</exception>
    public static WalStore Open(ExtendedActorSystem system, PhysicsSettings settings, TimeProvider time)
    {
        var disk = new PhysicalDisk();
        IDisposable? opened = null;
        try
        {
            DataFolder folder = DataFolder.Open(disk, WalSettings.FolderOf(system.Settings.Config), settings.Cluster, settings.Node);
            opened = folder;
            if (Directory.Exists(Path.Combine(folder.Path, NodeStorage.JournalFolder)))
            {
                throw new JournalUnfitException($"'{folder.Path}' is the data folder of a standalone node. Move its cluster to Akka.NET with backup and restore.");
            }

            WalStore store = OpenOrRepair(system, settings, folder, time);
            opened = store;
            BySystem.Add(system, store);
            opened = null;
            return store;
        }
        catch (StorageException fault)
        {
            throw new JournalUnfitException(fault.Message);
        }
        catch (Exception fault) when (DiskErrors.IsEnvironmental(fault) || fault is JournalFaultException)
        {
            throw new JournalUnfitException($"The write-ahead log cannot be opened or repaired: {fault.Message}");
        }
        finally
        {
            opened?.Dispose();
        }
    }

    public string DescribeLoss(string detail) => $"{DescribeLoss(Folder, detail)} Restart this node while the others run, and it repairs itself.";

    /// <inheritdoc cref="DataFolder.IsUnused"/>
    public void MarkUnused() => folder.IsUnused = true;

    public void Fail(string reason) => _failure.TrySetResult(reason);

    /// <summary>Call it when no replica runs any more: the next system may start at once.</summary>
    public void Dispose()
    {
        log.Dispose();
        folder.Dispose();
    }

    private static WalStore OpenOrRepair(ExtendedActorSystem system, PhysicsSettings settings, DataFolder folder, TimeProvider time)
    {
        string stores = settings.Options.Store.Dir ?? Path.Combine(folder.Path, NodeStorage.StoreFolder);
        var damaged = new DamagedFiles(folder.Disk, folder.Path, Path.GetFullPath(MachineCatalog.OwnFolderIn(stores, settings.Options)), time);
        damaged.Finish();
        try
        {
            return OpenIntact(system, settings, folder, damaged);
        }
        catch (StorageException loss) when (loss.Kind is StorageFaultKind.Damaged or StorageFaultKind.Missing)
        {
            new WalRepair(system, settings, DescribeLoss(folder.Path, loss.Message)).Run(folder.Disk, damaged);
            return OpenIntact(system, settings, folder, damaged);
        }
    }

    private static WalStore OpenIntact(ActorSystem system, PhysicsSettings settings, DataFolder folder, DamagedFiles damaged)
    {
        IDisk disk = folder.Disk;
        var logger = new AkkaLogger(system.Log);
        FileSnapshotStore snapshots = NodeStorage.NewSnapshots(disk, folder, logger);
        string events = folder.Subfolder(NodeStorage.EventFolder);
        if (!disk.List(events).Any(name => SegmentNames.TryParse(name, out _)) && disk.List(folder.Subfolder(NodeStorage.SnapshotFolder)).Count > 0)
        {
            throw new StorageException(StorageFaultKind.Missing, "The node has snapshots, but no segment of its log.");
        }

        var log = WriteAheadJournal.Open(disk, events, NodeStorage.OptionsOf(settings.Options.Journal), logger, refusesLoss: true);
        if (damaged.AreKept)
        {
            system.Log.Warning("The files of a damaged log are kept in {0}. The node does not need them", damaged.Folder);
        }

        return new WalStore(folder, snapshots, log, damaged);
    }

    private static string DescribeLoss(string path, string detail) => $"The write-ahead log in '{path}' has lost events: {detail}";
}
