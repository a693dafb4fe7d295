using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests;

/// <summary>What <c>nodes can-stop n3</c> makes of the answers of three nodes, of which node 1 leads.</summary>
public sealed class StopCheckTests
{
    private const ulong Committed = 50_000;

    private static readonly GroupId Main = new(1);
    private static readonly GroupId Config = new(2);
    private static readonly ulong[] Nodes = [1, 2, 3];
    private static readonly MajorityRule Majority = new([.. Nodes.Select(node => new ReplicaId(node))]);

    [Theory]
    [InlineData(0, true)]
    [InlineData(10_000, true)]
    [InlineData(10_001, false)]
    public void A_follower_that_is_far_behind_does_not_count_for_the_quorum(ulong lagEntries, bool canStop)
    {
        string[] obstacles = ObstaclesTo(node => [ReplicaOf(Main, node, Majority, appended: node == 2 ? Committed - lagEntries : Committed)]);

        Assert.Equal(canStop ? [] : ["group 'g1' has no quorum without n3"], obstacles);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_primary_backup_group_can_spare_a_node_only_while_the_config_group_has_a_leader(bool hasConfigLeader)
    {
        var assigned = new AssignedRule([.. Nodes.Select(node => new ReplicaId(node))], 1);
        GroupStatus Shard(ulong node) => ReplicaOf(Main, node, assigned) with { Assignment = AllInSync() };
        GroupStatus ConfigOn(ulong node) => ReplicaOf(Config, node, Majority) with { LeaderReplica = new(hasConfigLeader ? 1UL : 0) };

        string[] obstacles = ObstaclesTo(node => [Shard(node), ConfigOn(node)]);

        Assert.Equal(!hasConfigLeader, obstacles.Contains("group 'g1' has no quorum without n3"));
    }

    private static string[] ObstaclesTo(Func<ulong, GroupStatus[]> groupsOf)
    {
        NodeStatus[] answers =
            [.. Nodes.Select(node => new NodeStatus(new(node), default, default, "", [.. groupsOf(node)]) { ConfigGroup = Config })];
        return [.. StopCheck.Obstacles(new NodeId(3), answers, expectedGroups: [])];
    }

    private static Assignment AllInSync() =>
        new(Main, new GroupIncarnation(1), Version: 1, new LeaderEpoch(5), new ReplicaId(1), [.. Nodes.Select(node => new ReplicaId(node))], default);

    private static GroupStatus ReplicaOf(GroupId group, ulong node, QuorumRule rule, ulong appended = Committed)
    {
        GroupConfiguration configuration = GroupConfiguration.Create(
            group,
            new GroupIncarnation(1),
            ConfigEpoch.Founding,
            [.. Nodes.Select(each => new Member(new ReplicaId(each), new NodeId(each), MemberRole.Voter))],
            QuorumSystem.TryCreate(rule, CrashRecovery.Instance, out _)!,
            CrashRecovery.Instance);
        var end = new LogIndex(appended);
        ReplicaRole role = node == 1 ? ReplicaRole.Leader : ReplicaRole.Follower;
        var own = new ReplicaStatus(new(node), new(node), role, IsLocal: true, end, end, end, end, default, end, 0, null, "");
        return new GroupStatus(group, configuration.Incarnation, $"g{group.Value}", configuration.Epoch, new(5), new(1), new(1), "", [own])
        {
            Configuration = configuration,
        };
    }
}
