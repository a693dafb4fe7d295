using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Hosting.Backup;

/// <summary>What a backup's manifest needs of a group that this node leads, as of this object's creation.</summary>
internal sealed class LedGroup(ReplicaActor replica)
{
    private readonly GroupConfiguration _configuration = replica.Configurations.Newest;
    private readonly ConfigState? _config = (replica.Machine<IReplicatedStateMachine>() as ConfigMachine)?.State;

    public ReplicaActor Replica { get; } = replica;

    public static BackupManifest ManifestOf(NodeOptions options, IReadOnlyList<LedGroup> groups)
    {
        ConfigState config = groups.FirstOrDefault(group => group.Replica.Group == options.Config.Group)?._config ?? ConfigState.Empty;
        Dictionary<GroupId, GroupSettings> named = options.Groups.ToDictionary(group => group.Id);
        SpaceRecord? deleted = config.Spaces.Values.FirstOrDefault(space => space.Stage == SpaceStage.Deleting);

        // The config leader names the causal spaces, and the client fetches them from their members.
        BackupGroup[] causal = [.. config.CausalSpaces.Values.Where(space => !space.IsDeleted).Select(space => new BackupGroup(space.Group, "", "", default, default))];
        return new BackupManifest(options.Cluster.Id, options.Config.Group, [.. groups.Select(group => group.Describe(named.GetValueOrDefault(group.Replica.Group))), .. causal])
        {
            Required = [.. named.Keys, .. RestoredConfig.GroupsToKeep(config).Select(group => group.Group), .. causal.Select(space => space.Id)],
            Obstacle = deleted is null ? "" : $"the space '{deleted.Description.Name}' is still being deleted",
        };
    }

    /// <param name="settings">Null for a group of a space, whose name and machine the config group has.</param>
    private BackupGroup Describe(GroupSettings? settings) =>
        new(Replica.Group, settings?.Name ?? "", settings?.MachineWithStorage() ?? "", _configuration.Incarnation, _configuration.Epoch);
}
