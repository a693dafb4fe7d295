using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>A group that a new build adds has no quorum until the rollout reaches more nodes, so it keeps a node unready only for a while. Used on the loop.</summary>
internal sealed class NewGroups(NodeCore node)
{
    private MonotonicTime? _waitsUntil;

    /// <param name="groups">All of the node's.</param>
    public IEnumerable<GroupStatus> Review(GroupStatus[] groups)
    {
        // While no group has a leader, the whole cluster is new or out of reach.
        _waitsUntil = groups.Any(IsNew) && groups.Any(group => !group.LeaderReplica.IsNone) ? _waitsUntil ?? node.Loop.Now + node.Options.Node.FoundingTimeout : null;
        return _waitsUntil is { } end && node.Loop.Now >= end ? groups.Select(group => IsNew(group) ? group with { AwaitsFounders = true } : group) : groups;
    }

    private static bool IsNew(GroupStatus group) => group is { LeaderEpoch.Value: 0, LeaderReplica.IsNone: true, Configuration: not null, Replicas: [{ Committed.Value: 0 }, ..] };
}
