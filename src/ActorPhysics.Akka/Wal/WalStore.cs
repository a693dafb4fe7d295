using System.Runtime.CompilerServices;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Hosting.Journal;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Hosting.Snapshots;
using ActorPhysics.Hosting.Storage;
using Akka.Actor;

namespace ActorPhysics.Akka.Wal;

/// <summary>A node's write-ahead log and snapshot files. The lock on their folder admits one system, so its replicas need no fencing checks.</summary>
internal sealed class WalStore(DataFolder folder, FileSnapshotStore snapshots, WriteAheadJournal log) : IDisposable
{
    private const int EventOverheadBytes = 1024;

    private static readonly ConditionalWeakTable<ActorSystem, WalStore> BySystem = [];

    private readonly TaskCompletionSource<string> _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public string Folder => folder.Path;
    public string StoreFolder => Path.Combine(Folder, NodeStorage.StoreFolder);
    public ISnapshotStore Snapshots => snapshots;
    public WriteAheadJournal Log => log;

    /// <summary>How much a replica may put into one event.</summary>
    public int MaxEventBytes => log.MaxAppendBytes - EventOverheadBytes;

    /// <summary>Gives the reason once a write or an fsync has failed. Nothing becomes durable after that until the node restarts.</summary>
    public Task<string> Failure => _failure.Task;

    /// <summary>The store that the system's node has opened, if any.</summary>
    public static WalStore? Of(ActorSystem system) => BySystem.TryGetValue(system, out WalStore? store) ? store : null;

    /// <exception cref="JournalUnfitException">The folder is in use, another node's, damaged or not writable.</exception>
    public static WalStore Open(ActorSystem system, PhysicsSettings settings)
    {
        (var disk, var logger) = (new PhysicalDisk(), new AkkaLogger(system.Log));
        IDisposable? opened = null;
        try
        {
            DataFolder folder = DataFolder.Open(disk, WalSettings.FolderOf(system.Settings.Config), settings.Cluster, settings.Node);
            opened = folder;
            if (Directory.Exists(Path.Combine(folder.Path, NodeStorage.JournalFolder)))
            {
                throw new JournalUnfitException($"'{folder.Path}' is the data folder of a standalone node. Move its cluster to Akka.NET with backup and restore.");
            }

            var store = new WalStore(
                folder,
                NodeStorage.NewSnapshots(disk, folder, logger),
                WriteAheadJournal.Open(
                    disk,
                    folder.Subfolder(NodeStorage.EventFolder),
                    NodeStorage.OptionsOf(settings.Options.Journal),
                    logger,
                    refuseLoss: loss => new JournalUnfitException(DescribeLoss(folder.Path, loss))));
            opened = store;
            BySystem.Add(system, store);
            opened = null;
            return store;
        }
        catch (StorageException fault)
        {
            throw new JournalUnfitException(fault.Message);
        }
        finally
        {
            opened?.Dispose();
        }
    }

    public string DescribeLoss(string detail) => DescribeLoss(Folder, detail);

    /// <inheritdoc cref="DataFolder.IsUnused"/>
    public void MarkUnused() => folder.IsUnused = true;

    public void Fail(string reason) => _failure.TrySetResult(reason);

    /// <summary>Call it when no replica runs any more: the next system may start at once.</summary>
    public void Dispose()
    {
        log.Dispose();
        folder.Dispose();
    }

    private static string DescribeLoss(string path, string detail) =>
        $"The write-ahead log in '{path}' has lost events: {detail} While the other nodes run, move the folder away and start this node: "
        + "it copies its data from them. Without other nodes, restore a backup.";
}
