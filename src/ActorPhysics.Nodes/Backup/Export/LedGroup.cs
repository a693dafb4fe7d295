using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.Captures;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Backup.Export;

/// <summary>What a backup's manifest needs of a group that this node leads, as of this object's creation.</summary>
internal sealed class LedGroup(ReplicaActor replica)
{
    private readonly GroupConfiguration _configuration = replica.Configurations.Newest;
    private readonly (Coordinate Applied, StateDigest Digest) _progress = replica.Progress;
    private readonly ulong _entryHash = LogExport.HashAt(replica.Engine.Log, replica.Progress.Applied.Index);
    private readonly ConfigState? _config = (replica.Machine<IReplicatedStateMachine>() as ConfigMachine)?.State;
    private readonly string[] _partnerSpaces = [.. replica.Transactions?.Prepared.SelectMany(part => part.Parts).Select(anchor => anchor.Space).Except([""]) ?? []];

    private readonly ulong _lastErasure =
        replica.ReadState(static state => state.Machine is IErasingMachine machine ? Math.Max(1, machine.Erasures.LastErasure) : 0);

    public ReplicaActor Replica { get; } = replica;

    public static BackupManifest ManifestOf(NodeCore node, IReadOnlyList<LedGroup> groups, SpaceSelection spaces)
    {
        NodeOptions options = node.Options;
        ConfigState? led = groups.FirstOrDefault(group => group.Replica.Group == options.Config.Group)?._config;
        string[] known = [.. RestoredConfig.SpacesOf(led ?? ConfigState.Empty)];
        ImmutableArray<string> skipped = [.. known.Where(name => !spaces.Takes(name))];
        string? unknown = led is not null || !options.Config.IsOn ? spaces.Only.Except(known).FirstOrDefault() : null;
        ConfigState config = RestoredConfig.Without(led ?? ConfigState.Empty, skipped);
        Dictionary<GroupId, GroupSettings> named = options.Groups.ToDictionary(group => group.Id);
        SpaceRecord? deleted = config.Spaces.Values.FirstOrDefault(space => space.Stage == SpaceStage.Deleting);

        // The config leader names the causal spaces, and the client fetches them from their members.
        BackupGroup[] causal = [.. config.CausalSpaces.Values.Where(space => !space.IsDeleted).Select(space => new BackupGroup(space.Group, "", "", default, default))];
        IEnumerable<BackupGroup> byzantine = options.Groups.Where(group => group.IsByzantine)
            .Select(group => new BackupGroup(group.Id, group.Name, group.Machine, default, default, IsByzantine: true));
        return new BackupManifest(options.Cluster.Id, options.Config.Group, [.. groups.Select(group => group.Describe(named.GetValueOrDefault(group.Replica.Group))), .. causal, .. byzantine])
        {
            Required = [.. options.Groups.Select(group => group.Id), .. RestoredConfig.GroupsToKeep(config).Select(group => group.Group), .. causal.Select(space => space.Id)],
            Obstacle = unknown is not null ? $"there is no space '{unknown}'" : deleted is null ? "" : $"the space '{deleted.Description.Name}' is still being deleted",
            Gaps =
            [
                .. node.Registry.Causal.Values.Select(item => item.Space).Where(space => led is not null && spaces.Takes(space.Name) && IsForgotten(space, led))
                    .Select(space => new BackupGap(space.Name, default, "the config group has lost it, as after a forced recovery")),
                .. groups.SelectMany(group => group._partnerSpaces).Distinct().Where(name => !spaces.Takes(name))
                    .Select(name => new BackupGap(name, default, "a restore may drop the other parts of its open transactions") { IsOfTransactions = true }),
            ],
            SkippedSpaces = skipped,
            SelectsSpaces = true,
            ServesArchive = true,
        };
    }

    /// <summary>The nodes go on running a causal space that the config group has lost, and a restore could not place it.</summary>
    private static bool IsForgotten(CausalSpaceRecord space, ConfigState config) =>
        !space.IsDeleted && !config.CausalSpaces.Values.Any(known => known.Space == space.Space && known.Name == space.Name);

    /// <param name="settings">Null for a group of a space, whose name and machine the config group has.</param>
    private BackupGroup Describe(GroupSettings? settings) =>
        new(Replica.Group, settings?.Name ?? "", settings?.MachineWithStorage() ?? "", _configuration.Incarnation, _configuration.Epoch)
        {
            Index = _progress.Applied.Index,
            EntryHash = _entryHash,
            Digest = _progress.Digest.Value,
            LastErasure = _lastErasure,
            Lineage = Replica.Engine.Stepper.LineageId,
            Build = Replica.Engine.State.Definition.IsBuiltIn ? 0 : StateContent.Of(Replica.Engine.State.Machine).Build,
        };
}
