using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Backup.Restore;

/// <summary>A restore from an archive, as the settings ask for it.</summary>
/// <param name="Time">See <see cref="ArchiveTime.Parse"/>.</param>
/// <param name="Target">The address of the restored cluster's own archive.</param>
/// <param name="KeyFile">See <see cref="BackupKeys.Load"/>.</param>
internal sealed record RestoreRequest(string Source, string Time, bool IsHeld, string Target, string? KeyFile = null)
{
    /// <summary>Whether entities that were erased after that time come back too.</summary>
    public bool RestoresErased { get; init; }

    /// <inheritdoc cref="Of(string, string, bool, string, string)"/>
    public static RestoreRequest? Of(NodeOptions options)
    {
        ClusterSettings cluster = options.Cluster;
        RestoreRequest? request = Of(cluster.RestoreFrom, cluster.RestoreTo, cluster.RestoreHeld, options.Archive.Address, options.Archive.KeyFile);
        return request is null ? null : request with { RestoresErased = cluster.RestoreErased };
    }

    /// <returns>Null if the settings ask for no such restore.</returns>
    /// <exception cref="ArgumentException">They contradict each other.</exception>
    public static RestoreRequest? Of(string? source, string? time, bool isHeld, string? target, string? keyFile = null)
    {
        if (string.IsNullOrWhiteSpace(source))
        {
            return string.IsNullOrWhiteSpace(time) && !isHeld ? null
                : throw new ArgumentException(
                    "RestoreTo and RestoreHeld need RestoreFrom (cluster.restore-from). After a restore, remove all three.");
        }

        if (string.IsNullOrWhiteSpace(time))
        {
            if (ArchiveReader.IsArchive(source))
            {
                throw new ArgumentException($"A restore from an archive needs RestoreTo (cluster.restore-to): a time, or '{ArchiveTime.Latest}'.");
            }

            return isHeld ? throw new ArgumentException("RestoreHeld is for an archive. For a folder, run 'actorphysics restore --hold'.") : null;
        }

        _ = ArchiveTime.Parse(time);
        using IArchiveStore old = ArchiveStores.Open(source);
        using IArchiveStore? own = ArchiveSettings.NamesArchive(target) ? ArchiveStores.Open(target) : null;
        return own is not null && !Overlap(old.Location, own.Location) ? new RestoreRequest(source, time, isHeld, target!, keyFile)
            : throw new ArgumentException(
                "A restored cluster needs an empty archive of its own, in which its nodes agree on the restore: "
                + $"set Archive (archive.address) to a new address, which is neither '{old.Location}' nor inside it.");
    }

    private static bool Overlap(string one, string other)
    {
        static string AsFolder(string location) => location.Replace('\\', '/').TrimEnd('/') + '/';

        return AsFolder(one).StartsWith(AsFolder(other), StringComparison.Ordinal)
            || AsFolder(other).StartsWith(AsFolder(one), StringComparison.Ordinal);
    }
}
