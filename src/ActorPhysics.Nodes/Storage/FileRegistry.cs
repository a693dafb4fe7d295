using System.Collections.Immutable;
using ActorPhysics.Nodes.Groups;

namespace ActorPhysics.Nodes.Storage;

/// <summary>The registry as a log in two copies in the data folder. Either file is enough to read it.</summary>
internal sealed class FileRegistry : ReplicaRegistry, IDisposable
{
    private const string FileName = "hosting";
    private const long MinRewriteBytes = 256 * 1024;

    private readonly TwoCopyLog _log;
    private readonly string _folder;

    private FileRegistry(TwoCopyLog log, string folder) => (_log, _folder) = (log, folder);

    /// <param name="owner">Identifies the cluster, so that another cluster's files are refused.</param>
    /// <exception cref="StorageException">The files exist and cannot be read.</exception>
    public static FileRegistry Open(IDisk disk, string folder, ulong owner)
    {
        List<byte[]> records = [];
        var registry = new FileRegistry(TwoCopyLog.Open(disk, folder, FileName, owner, records, out bool isDamaged), folder);
        if (isDamaged)
        {
            throw new StorageException(
                StorageFaultKind.Damaged,
                $"The list of replicas in '{folder}' is damaged: which of them are retired is not known. Restore the folder from a copy, or give the node up.");
        }

        registry.Load(records.SelectMany(record => RegistryCodec.TryDecode(record, out ImmutableArray<RegistryItem> items)
            ? items
            : throw new StorageException(StorageFaultKind.UnknownFormat, $"The list of replicas in '{folder}' was written by another version.")));
        return registry;
    }

    /// <summary>Reads the registry of any stopped node without changing it.</summary>
    public static FileRegistry Inspect(IDisk disk, string folder) => Open(disk, folder, TwoCopyLog.OwnerOf(disk, folder, FileName));

    /// <summary>Call before acting on what was read; see <see cref="TwoCopyLog.MakeDurable"/>.</summary>
    public void MakeDurable() => OnDisk("made durable", _log.MakeDurable);

    public void Dispose() => _log.Dispose();

    protected override void Store(IReadOnlyList<RegistryItem> changes, IEnumerable<IEnumerable<RegistryItem>> all) => OnDisk("written", () =>
    {
        if (_log.NeedsRewrite || _log.LengthBytes > MinRewriteBytes + (2 * LiveBytes))
        {
            _log.Rewrite([.. all.Select(part => RegistryCodec.Encode([.. part]))]);
        }
        else
        {
            _log.Append(RegistryCodec.Encode(changes));
        }
    });

    private void OnDisk(string verb, Action work)
    {
        try
        {
            work();
        }
        catch (Exception fault) when (DiskErrors.IsEnvironmental(fault))
        {
            throw new StorageException(StorageFaultKind.Medium, $"The list of replicas in '{_folder}' cannot be {verb}: {fault.Message}", fault);
        }
    }
}
