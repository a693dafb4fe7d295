using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Hosting.Backup;

/// <summary>Gives the founding replicas of a restored cluster their state from <see cref="ClusterSettings.RestoreFrom"/>.</summary>
internal sealed class BackupImporter(NodeOptions options)
{
    private Dictionary<GroupId, BackupGroup>? _groups;

    private ConfigEpoch? Generation => RestoreFolder.GenerationOf(options.Cluster.Id);

    /// <summary>Whether the replica is a founder of a group that the backup may have.</summary>
    public bool AppliesTo(HostedGroup group) => options.Cluster.RestoreFrom is not null
        && group.Origin.Recovery is null
        && group.Origin.Founding.Find(group.Replica) is not null
        && (Generation is not { } generation || group.Id.CompareTo(RestoredConfig.LastGroupBefore(generation)) <= 0);

    /// <summary>Call before the replica is recovered. It blocks.</summary>
    /// <exception cref="UnrecoverableReplicaException">The folder is missing or damaged, or the settings do not fit it.</exception>
    public void ImportIfNew(HostedGroup group)
    {
        using ReplicaStorage? storage = AppliesTo(group) ? group.Node.Ports.Replicas.Open(group.Stream) : null;
        if (storage is not { HasRun: false } || storage.Journal.Replay(group.Stream) is not { } replay || !ReplicaImport.IsDue(replay))
        {
            return;
        }

        string path = options.Cluster.RestoreFrom!;
        GroupConfiguration founding = group.Origin.Founding;

        // With discovery each node lists only itself, and the founders are all that the nodes agree on.
        IEnumerable<NodeId> nodes = options.Cluster.Discovery is null ? options.Cluster.Nodes.Select(node => node.Id) : founding.Members.Select(member => member.Node);
        try
        {
            var folder = new RestoreFolder(path);
            _groups ??= Checked(folder.ReadManifest()).Groups.ToDictionary(each => each.Id);
            if (_groups.TryGetValue(founding.Group, out BackupGroup? source))
            {
                using Stream state = folder.OpenState(source.Id);
                var import = new ReplicaImport(group.Settings, founding, Generation!.Value, [.. nodes.Order()]);
                import.Write(state, source.Incarnation, replay, storage.Journal, storage.Snapshots);
            }
        }
        catch (Exception fault) when (fault is FileNotFoundException or DirectoryNotFoundException or UnauthorizedAccessException or InvalidDataException)
        {
            string remedy = fault is InvalidDataException ? "" : " If the restored cluster serves already, remove the setting cluster.restore-from.";
            throw new UnrecoverableReplicaException($"Group {founding.Group.Value} cannot be restored from '{path}': {fault.Message}{remedy}")
            {
                IsCausedBySettings = true,
            };
        }
    }

    private BackupManifest Checked(BackupManifest manifest)
    {
        var configured = options.Groups.Select(group => (group.Id, group.Machine)).ToHashSet();
        BackupGroup? missing = manifest.Groups.FirstOrDefault(group => group.Name.Length > 0 && !configured.Contains((group.Id, group.Machine)));
        string? needed = manifest.Cluster != options.Cluster.Id ? $"cluster.id = {manifest.Cluster}"
            : manifest.ConfigGroup != default && manifest.ConfigGroup != options.Config.Group ? $"config.group = {manifest.ConfigGroup.Value}"
            : missing is not null ? $"the group {{ id = {missing.Id.Value}, name = {missing.Name}, machine = {missing.Machine} }}"
            : null;
        return needed is null ? manifest : throw new InvalidDataException($"The settings must have {needed}, as restore.conf does.");
    }
}
