using System.Collections.Immutable;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Backup;

/// <summary>A space or a configured group in a backup.</summary>
/// <param name="Kind"><c>group</c>, <c>space</c> or <c>causal space</c>.</param>
/// <param name="Machine">Its name is empty if there is none, or it is not known.</param>
internal sealed record BackupItem(string Kind, string Name, MachineName Machine, int Groups, long SizeBytes);

/// <summary>Lists what a backup holds. The manifest names only configured groups; the names of spaces are in the config group's state.</summary>
internal sealed record BackupContents(BackupSummary Summary, ImmutableArray<BackupItem> Items)
{
    public static BackupContents Read(BackupSections backup)
    {
        ConfigState config = BackupState.ReadConfig(backup);
        IEnumerable<BackupItem> items = backup.Manifest.Groups
            .GroupBy(group => OwnerOf(group, config))
            .Select(owned => new BackupItem(owned.Key.Kind, owned.Key.Name, owned.Key.Machine, owned.Count(), owned.Sum(backup.SizeOf)));
        return new BackupContents(
            backup.Manifest.Summary, [.. items.OrderBy(item => item.Kind, StringComparer.Ordinal).ThenBy(item => item.Name, StringComparer.Ordinal)]);
    }

    private static (string Kind, string Name, MachineName Machine) OwnerOf(BackupGroup group, ConfigState config)
    {
        if (config.Groups.TryGetValue(group.Id, out GroupRecord? shard) && shard.Charter.Keys is { } keys && config.Find(keys.Space)?.Description.Settings is { } space)
        {
            return ("space", space.Name, new MachineName(space.Specification, space.Storage));
        }

        var machine = MachineName.Parse(group.Machine);
        return config.CausalSpaces.Values.FirstOrDefault(each => each.Group == group.Id) is { } causal
            ? ("causal space", causal.Name, machine)
            : ("group", group.Name.Length > 0 ? group.Name : $"{group.Id}", machine);
    }
}
