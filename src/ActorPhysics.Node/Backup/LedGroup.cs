using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Hosting.Backup;

/// <summary>What a backup's manifest needs of a group that this node leads, as of this object's creation.</summary>
internal sealed class LedGroup(ReplicaActor replica)
{
    private readonly GroupConfiguration _configuration = replica.Configurations.Newest;
    private readonly ConfigState? _config = (replica.Machine<IReplicatedStateMachine>() as ConfigMachine)?.State;

    public ReplicaActor Replica { get; } = replica;

    public static BackupManifest ManifestOf(NodeCore node, IReadOnlyList<LedGroup> groups)
    {
        NodeOptions options = node.Options;
        ConfigState? led = groups.FirstOrDefault(group => group.Replica.Group == options.Config.Group)?._config;
        ConfigState config = led ?? ConfigState.Empty;
        Dictionary<GroupId, GroupSettings> named = options.Groups.ToDictionary(group => group.Id);
        SpaceRecord? deleted = config.Spaces.Values.FirstOrDefault(space => space.Stage == SpaceStage.Deleting);

        // The config leader names the causal spaces, and the client fetches them from their members.
        BackupGroup[] causal = [.. config.CausalSpaces.Values.Where(space => !space.IsDeleted).Select(space => new BackupGroup(space.Group, "", "", default, default))];
        return new BackupManifest(options.Cluster.Id, options.Config.Group, [.. groups.Select(group => group.Describe(named.GetValueOrDefault(group.Replica.Group))), .. causal])
        {
            Required = [.. options.Groups.Select(group => group.Id), .. RestoredConfig.GroupsToKeep(config).Select(group => group.Group), .. causal.Select(space => space.Id)],
            Obstacle = deleted is null ? "" : $"the space '{deleted.Description.Name}' is still being deleted",
            Gaps = led is null ? [] : [.. node.Registry.Causal.Values.Select(item => item.Space).Where(space => IsForgotten(space, led))
                .Select(space => new BackupGap(space.Name, default, "the config group has lost it, as after a forced recovery"))],
        };
    }

    /// <summary>The nodes go on running a causal space that the config group has lost, and a restore could not place it.</summary>
    private static bool IsForgotten(CausalSpaceRecord space, ConfigState config) =>
        !space.IsDeleted && !config.CausalSpaces.Values.Any(known => known.Space == space.Space && known.Name == space.Name);

    /// <param name="settings">Null for a group of a space, whose name and machine the config group has.</param>
    private BackupGroup Describe(GroupSettings? settings) =>
        new(Replica.Group, settings?.Name ?? "", settings?.MachineWithStorage() ?? "", _configuration.Incarnation, _configuration.Epoch);
}
