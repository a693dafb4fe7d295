using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Fitness;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Groups;

/// <summary>Says which leaders the planner should not move to this node. Used on the loop.</summary>
internal sealed class LeaderFitness(NodeCore node)
{
    private static readonly TimeSpan CatchUpPatience = TimeSpan.FromSeconds(30);

    private MonotonicTime? _firstReport;

    public static IEnumerable<GroupId> UnfitGroupsOf(NodeCore node) =>
        Hosted(node).Where(group => group.Fitness != ReplicaFitness.Fit).Select(group => group.Id);

    public bool DeclinesAll() =>
        IsCatchingUp() || node.IsStopping || node.ClockWatch.IsOutvoted || node.Fitness.Verdict.Level == FitnessLevel.Stalled
        || node.AttachedEntities is { DeclinesLeaders: true };

    /// <summary>
    /// A replica that applies its backlog slows the other groups on its loop, so a node that has just started takes no leader at all.
    /// That time is bounded, because one replica may never catch up.
    /// </summary>
    public bool IsCatchingUp()
    {
        _firstReport ??= node.Loop.Now;
        bool hasJustStarted = node.Loop.Now - _firstReport.Value < CatchUpPatience;
        return hasJustStarted && Hosted(node).Any(group => group.Fitness == ReplicaFitness.CatchingUp);
    }

    private static IEnumerable<HostedGroup> Hosted(NodeCore node) => node.Replicas.All.Where(group => group.RetiredBecause is null);
}
