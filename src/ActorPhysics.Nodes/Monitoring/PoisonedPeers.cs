using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>
/// Finds out why replicas have had no leader since the node started. A poisoned command may have stopped the other members, so that they do not vote. The
/// first node with the fix is then ready without a leader, or the fix would never reach a quorum. Used on the loop.
/// </summary>
internal sealed class PoisonedPeers(NodeCore node) : ITimerTarget
{
    // When a large node starts, thousands of groups have no leader yet.
    private const int MaxGroupsAsked = 16;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly HashSet<GroupId> _poisoned = [];

    public void Start() => node.Loop.SetTimer(node.Loop.Now + Interval, this, tag: 0);

    /// <summary>A replica that has applied all it knows of, and waits for poisoned peers, counts as poisoned itself.</summary>
    public GroupStatus Review(GroupStatus group) =>
        _poisoned.Contains(group.Group) && IsWaiting(group) && group.Replicas[0] is { Role: not ReplicaRole.Starting } own && own.Applied >= own.Committed
            ? group with { Fitness = ReplicaFitness.Poisoned }
            : group;

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        GroupId[] catchingUp = [.. node.AllReplicas().Where(replica => replica is { Fitness: ReplicaFitness.CatchingUp } and not HostedGroup { RetiredBecause: not null }).Select(replica => replica.Id)];
        foreach (GroupStatus group in catchingUp.Except(_poisoned).SelectMany(group => node.Status.Read(group).Groups).Where(IsWaiting).Take(MaxGroupsAsked))
        {
            foreach (NodeId peer in group.Configuration?.Members.Select(member => member.Node).Except([node.Id]) ?? [])
            {
                node.Requests.Ask(peer, group.Group, RequestKind.Status, default, Interval, OnAnswer);
            }
        }

        if (catchingUp.Length > 0)
        {
            Start();
        }
    }

    private static bool IsWaiting(GroupStatus group) => group is { Fitness: ReplicaFitness.CatchingUp, LeaderReplica.IsNone: true };

    private void OnAnswer(PeerAnswer answer)
    {
        if (answer.IsDone && NodeStatus.TryRead(answer.Result.Span, out NodeStatus? status))
        {
            _poisoned.UnionWith(LocalReplica.AllOf(status).Where(theirs => theirs is { Outage: not null, Group.Fitness: ReplicaFitness.Poisoned }).Select(theirs => theirs.Group.Group));
        }
    }
}
