using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Runs;

namespace ActorPhysics.Simulation.Processes;

/// <summary>One group of the simulated world, and the monitors that watch it.</summary>
internal sealed record SimulatedGroup(GroupConfiguration Founding, Observatory Observatory)
{
    /// <summary>Null for a group of the settings.</summary>
    public GroupCharter? Charter { get; init; }

    /// <summary>What it owned at its birth; null outside a space.</summary>
    public KeysAtBirth? Keys => Charter?.Keys;

    /// <summary>Null if no result digests are logged.</summary>
    public DifferingBuild? DifferingBuild { get; init; }

    /// <summary>A plan draws protocol options below the bounds that settings allow, so that small runs reach every limit.</summary>
    public ReplicaSettings Adjust(ReplicaSettings settings, SimulatedNode node) => node.Edits.Apply(settings with
    {
        Options = node.Cluster.Plan.Options with { SeedsFromSnapshot = settings.Options.SeedsFromSnapshot || DifferingBuild is not null },
        ResultCheck = DifferingBuild?.SettingsOf(node) ?? settings.ResultCheck,
    });
}
