using ActorPhysics.Wire.Backup;
using ArchiveOwner = ActorPhysics.Wire.Protos.ArchiveOwner;

namespace ActorPhysics.Nodes.Backup.Archive;

/// <summary>Tells which cluster a base or a restore point is of.</summary>
internal static class ArchiveOwners
{
    /// <summary>The config group, or the first group if there is none. It lasts as long as the cluster, and its lineage is drawn at random.</summary>
    public static BackupGroup LeadingGroupOf(BackupManifest cut) =>
        cut.Groups.First(group => cut.ConfigGroup == default || group.Id == cut.ConfigGroup);

    public static ArchiveOwner Of(BackupManifest cut)
    {
        BackupGroup leading = LeadingGroupOf(cut);
        return new ArchiveOwner { Cluster = cut.Cluster, Incarnation = leading.Incarnation.Value, Lineage = leading.Lineage };
    }

    /// <summary>False where either is not known.</summary>
    public static bool Differ(ArchiveOwner? one, ArchiveOwner? other) => one is not null && other is not null
        && (one.Cluster != other.Cluster || one.Incarnation != other.Incarnation || Differ(one.Lineage, other.Lineage));

    /// <summary>Compares two lineages, hashes or ids, of which 0 is one that is not known.</summary>
    public static bool Differ(ulong one, ulong other) => one != 0 && other != 0 && one != other;
}
