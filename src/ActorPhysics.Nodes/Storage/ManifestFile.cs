using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes.Replicas.Founding;

namespace ActorPhysics.Nodes.Storage;

/// <summary>Keeps the <see cref="NodeManifest"/> in the data folder.</summary>
internal sealed class ManifestFile(IDisk disk, string folder, NodeOptions options)
{
    private const string FileName = "manifest";

    private readonly NodeManifest _wanted = new(
        options.Cluster.Id,
        options.Node.Id,
        options.Config.Group,
        [.. options.Groups.Select(group => new ManifestGroup(group.Id, group.Name, options.MembersOf(group).Contains(options.Node.Id), group.IsByzantine))]);

    /// <exception cref="NodeStartException">The settings would hide data that is in the folder.</exception>
    public void Check()
    {
        using TwoCopyLog log = Open(out NodeManifest? stored);
        if (stored is not null && _wanted.ConflictWith(stored) is { } conflict)
        {
            throw new NodeStartException(conflict);
        }
    }

    /// <summary>Call once the replicas have accepted the settings.</summary>
    /// <exception cref="StorageException">The disk refused.</exception>
    public void Save()
    {
        using TwoCopyLog log = Open(out NodeManifest? stored);
        try
        {
            if (_wanted.UpdateOf(stored) is { } update)
            {
                log.Rewrite([update]);
            }
            else
            {
                disk.SyncFolder(folder);
            }
        }
        catch (Exception fault) when (DiskErrors.IsEnvironmental(fault))
        {
            throw new StorageException(StorageFaultKind.Medium, $"The manifest in '{folder}' cannot be written: {fault.Message}", fault);
        }
    }

    private TwoCopyLog Open(out NodeManifest? stored)
    {
        List<byte[]> records = [];
        TwoCopyLog log = TwoCopyLog.Open(disk, folder, FileName, GroupPlan.ClusterOf(options.Cluster).Value, records, out bool isDamaged);
        stored = records is [.., var last] ? NodeManifest.TryDecode(last) : null;
        if (isDamaged || (records.Count > 0 && stored is null))
        {
            log.Dispose();
            throw new StorageException(
                StorageFaultKind.Damaged,
                $"The manifest in '{folder}' is damaged or of a later version. If the settings are those of the last start, delete that folder.");
        }

        return log;
    }
}
