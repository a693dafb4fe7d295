using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas.Platform;

namespace ActorPhysics.Nodes.Storage;

/// <summary>
/// A node's data folder, held by this process alone. It remembers whose it is, so that a node started with another node's folder, or
/// with that of another cluster, does not speak in a stranger's name. Disposing it lets the next process in.
/// </summary>
internal sealed class DataFolder : IDisposable
{
    internal const string OwnerName = "folder.owner";

    private const string LockName = "folder.lock";
    private const string ProcessName = "folder.process";

    private readonly IDisposable _lock;
    private readonly ConcurrentDictionary<string, bool> _isNewBySubfolder = new(StringComparer.Ordinal);

    private DataFolder(IDisk disk, string path, IDisposable heldLock)
    {
        Disk = disk;
        Path = path;
        _lock = heldLock;
        TakenAt = MonotonicClock.Read();
    }

    /// <summary>The folder's full path.</summary>
    public string Path { get; }

    /// <summary>When it was this process's: no other one used it any more.</summary>
    public MonotonicTime TakenAt { get; }

    /// <summary>For all writes in the folder, so that a failed fsync of any subfolder stops the node.</summary>
    internal IDisk Disk { get; }

    /// <summary>Whether it had no owner before this process took it.</summary>
    internal bool IsNew { get; private init; }

    /// <summary>
    /// Set it if the start was refused before any replica ran. A new folder is then given back when it is disposed, so that it binds no later start
    /// to the ids and the kind of journal of this one.
    /// </summary>
    internal bool IsUnused { get; set; }

    /// <summary>A folder inside it, created when it is missing.</summary>
    public string Subfolder(string name)
    {
        string path = System.IO.Path.Combine(Path, name);
        _isNewBySubfolder.GetOrAdd(path, static subfolder => !Directory.Exists(subfolder));
        Create(Disk, path);
        return path;
    }

    /// <summary>Takes a folder for a node; creates it, durably, when it is missing.</summary>
    /// <param name="path">The folder.</param>
    /// <param name="cluster">The cluster's name; it must not contain a line break.</param>
    /// <param name="node">The node's id.</param>
    /// <exception cref="StorageException"><see cref="StorageFaultKind.InUse"/>, <see cref="StorageFaultKind.Foreign"/>,
    /// <see cref="StorageFaultKind.UnknownFormat"/> or <see cref="StorageFaultKind.Medium"/>.</exception>
    public static DataFolder Open(string path, string cluster, NodeId node) => Open(new PhysicalDisk(), path, cluster, node);

    internal static DataFolder Open(IDisk disk, string path, string cluster, NodeId node)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        ArgumentException.ThrowIfNullOrWhiteSpace(cluster);
        if (cluster.AsSpan().ContainsAny('\r', '\n'))
        {
            throw new ArgumentException("A cluster's name is one line.", nameof(cluster));
        }

        path = System.IO.Path.GetFullPath(path);
        Create(disk, path);
        IDisposable heldLock = TakeLock(path);
        try
        {
            bool isNew = !Exists(path);
            ClaimFor(disk, path, cluster, node);
            disk.SyncFolder(path);
            return new DataFolder(disk, path, heldLock) { IsNew = isNew };
        }
        catch (Exception fault)
        {
            heldLock.Dispose();
            if (DiskErrors.IsEnvironmental(fault))
            {
                throw new StorageException(StorageFaultKind.Medium, $"The data folder '{path}' cannot be used: {fault.Message}", fault);
            }

            throw;
        }
    }

    internal static bool Exists(string path) => File.Exists(System.IO.Path.Combine(path, OwnerName));

    internal static bool IsOfOtherNode(string path, NodeId node) => File.ReadLines(System.IO.Path.Combine(path, OwnerName))
        .Any(line => line.StartsWith("node ", StringComparison.Ordinal) && line != FormattableString.Invariant($"node {node.Value}"));

    internal static bool IsOf(string path, string cluster, NodeId node) => Exists(path) && !IsOfOtherNode(path, node)
        && File.ReadLines(System.IO.Path.Combine(path, OwnerName)).Contains($"cluster {cluster}", StringComparer.Ordinal);

    public void Dispose()
    {
        if (IsUnused && IsNew && _isNewBySubfolder.Values.All(isNew => isNew))
        {
            IsUnused = false;
            GiveBack();
        }

        _lock.Dispose();
    }

    /// <summary>Deletes only what this process has created.</summary>
    private void GiveBack()
    {
        try
        {
            foreach (string subfolder in _isNewBySubfolder.Keys.Where(Directory.Exists))
            {
                Directory.Delete(subfolder, recursive: true);
            }

            File.Delete(System.IO.Path.Combine(Path, OwnerName));
        }
        catch (Exception fault) when (DiskErrors.IsEnvironmental(fault))
        {
            // The caller reports why the start was refused.
        }
    }

    private static void Create(IDisk disk, string path)
    {
        try
        {
            disk.CreateFolder(path);
        }
        catch (Exception fault) when (DiskErrors.IsEnvironmental(fault))
        {
            throw new StorageException(StorageFaultKind.Medium, $"The data folder '{path}' cannot be created: {fault.Message}", fault);
        }
    }

    private static FileLock TakeLock(string path)
    {
        try
        {
            var held = FileLock.Take(System.IO.Path.Combine(path, LockName));

            // Under DOTNET_SYSTEM_IO_DISABLEFILELOCKING, releases up to 0.2.0 keep the file open without locking it.
            if (Holder(path) is not { } process || !held.IsOpenIn(process))
            {
                return held;
            }

            held.Dispose();
        }
        catch (IOException fault) when (FileLock.IsHeldElsewhere(fault))
        {
            throw InUse(path, fault);
        }
        catch (Exception fault) when (DiskErrors.IsEnvironmental(fault))
        {
            throw new StorageException(StorageFaultKind.Medium, $"The data folder '{path}' cannot be locked: {fault.Message}", fault);
        }

        throw InUse(path, cause: null);
    }

    private static StorageException InUse(string path, Exception? cause) =>
        new(StorageFaultKind.InUse, $"The data folder '{path}' is in use by another live process{(Holder(path) is { } process ? $" (process {process})" : "")}.", cause);

    private static int? Holder(string path)
    {
        try
        {
            string text = File.ReadAllText(System.IO.Path.Combine(path, ProcessName));
            return int.TryParse(text, CultureInfo.InvariantCulture, out int process) ? process : null;
        }
        catch (Exception fault) when (DiskErrors.IsEnvironmental(fault))
        {
            // Naming the holder is a courtesy; the folder is in use either way.
            return null;
        }
    }

    private static void ClaimFor(IDisk disk, string path, string cluster, NodeId node)
    {
        File.WriteAllText(System.IO.Path.Combine(path, ProcessName), Environment.ProcessId.ToString(CultureInfo.InvariantCulture));
        string file = System.IO.Path.Combine(path, OwnerName);
        if (!File.Exists(file))
        {
            WriteOwner(disk, file, cluster, node);
            return;
        }

        string[] lines = File.ReadAllText(file, Encoding.UTF8).Split('\n');
        if (lines.Length < 3 || lines[0] != "actorphysics data folder 1" || !lines[1].StartsWith("cluster ", StringComparison.Ordinal)
            || !lines[2].StartsWith("node ", StringComparison.Ordinal)
            || !ulong.TryParse(lines[2].AsSpan("node ".Length), CultureInfo.InvariantCulture, out ulong owner))
        {
            throw new StorageException(StorageFaultKind.UnknownFormat, $"The file '{file}' does not say whose data folder this is.");
        }

        string owningCluster = lines[1]["cluster ".Length..];
        if (owningCluster != cluster || owner != node.Value)
        {
            string remedy = owningCluster != cluster && RestoreFolder.GenerationOf(cluster) is not null
                ? " A restore needs empty storage and overwrites nothing." : "";
            if (RestoreFolder.GenerationOf(owningCluster) is not null && RestoreFolder.GenerationOf(cluster) is null)
            {
                remedy = $" After a restore, set ClusterId (cluster.id) to '{owningCluster}'.";
            }

            throw new StorageException(
                StorageFaultKind.Foreign,
                $"The data folder '{path}' belongs to node {new NodeId(owner)} of cluster '{owningCluster}', not to node {node} of cluster '{cluster}'.{remedy}");
        }
    }

    private static void WriteOwner(IDisk disk, string file, string cluster, NodeId node)
    {
        string aside = file + ".part";
        byte[] text = Encoding.UTF8.GetBytes(string.Create(
            CultureInfo.InvariantCulture, $"actorphysics data folder 1\ncluster {cluster}\nnode {node.Value}\n"));
        using (IDiskFile written = disk.Open(aside, DiskAccess.Create))
        {
            written.Write(text, 0);
            written.Sync();
        }

        disk.Rename(aside, file);
    }
}
