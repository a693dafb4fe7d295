using ActorPhysics.Client;
using ActorPhysics.Client.Membership;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Nodes;

/// <summary>Replicas that hold nothing yet: which id they get, and what they mean for their node's health.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class JoiningReplicaTests
{
    private const string OnFirstNode = "groups = [ { id = 1, name = main, members = [1] } ]";
    private static readonly GroupId Group = GroupCharter.FirstMadeGroup;

    [Fact]
    public async Task A_replica_whose_change_never_came_leaves_its_node_healthy_also_after_a_restart()
    {
        await using TestCluster cluster = await new TestCluster(nodes: 2, OnFirstNode).StartAsync();
        GroupCharter charter = Charters.Of(Group, 1);
        await HostAsync(cluster, node: 1, replica: 1, charter);
        await HostAsync(cluster, node: 2, replica: 2, charter);
        await UntilHealthyAsync(cluster, node: 2);

        await cluster.KillAsync(2);
        await cluster.StartAsync(2);

        await UntilHealthyAsync(cluster, node: 2);
        Assert.Equal(new ReplicaId(2), (await cluster.ReplicaAsync(2, Group.Value)).Replica);
        await TestCluster.UntilAsync(async () => Health.OfCluster([await cluster[1].GetStatusAsync(), await cluster[2].GetStatusAsync()]).Level == HealthLevel.Healthy);
    }

    [Fact]
    public async Task A_wiped_node_is_not_ready_while_its_new_replica_waits_to_join()
    {
        await using TestCluster cluster = await new TestCluster(nodes: 3).StartAsync();

        // Only a leader hears from every member, and so knows what the wiped one had.
        await (await cluster.ConnectAsync()).PutAsync("k", "v");
        await cluster.SettledStatesAsync();
        int leader = await cluster.LeaderAsync();
        (int wiped, int away) = ((leader % 3) + 1, ((leader + 1) % 3) + 1);
        await cluster.KillAsync(wiped);
        await cluster.KillAsync(away);
        Directory.Delete(cluster.FolderOf(wiped), recursive: true);
        await TestCluster.UntilAsync(async () => (await cluster.ReplicaAsync(leader)).Role != ReplicaRole.Leader);
        await cluster.StartAsync(wiped);
        await TestCluster.UntilAsync(async () => (await cluster.ReplicaAsync(wiped)).Role == ReplicaRole.Retired);

        await HostAsync(cluster, wiped, replica: 9, charter: null);

        Assert.Equal(new ReplicaId(9), (await cluster.ReplicaAsync(wiped)).Replica);
        Assert.Contains(
            Health.OfNode(await cluster[wiped].GetStatusAsync()).Problems,
            problem => problem.Level == HealthLevel.Unhealthy && problem.Description.Contains("has not rejoined yet", StringComparison.Ordinal));
        await cluster.StartAsync(away);
        await UntilHealthyAsync(cluster, wiped);
        Assert.NotEqual(LeaderEpoch.None, (await cluster.GroupAsync(wiped)).LeaderEpoch);
    }

    [Fact]
    public async Task A_wiped_node_stays_ready_when_its_new_replica_is_removed_soon_after_it_joined()
    {
        await using TestCluster cluster = await new TestCluster(nodes: 3).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await client.PutAsync("k", "v");
        await cluster.SettledStatesAsync();
        int wiped = (await cluster.LeaderAsync() % 3) + 1;
        await cluster.KillAsync(wiped);
        Directory.Delete(cluster.FolderOf(wiped), recursive: true);
        await cluster.StartAsync(wiped);
        await TestCluster.UntilAsync(async () => await cluster.GroupAsync(wiped) is { IsConfigurationCommitted: true, Configuration: { Epoch.Value: > 1, Target: null } });

        Assert.Equal(MembershipOutcome.Done, (await new MembershipClient(client, TestCluster.FirstGroup).RemoveAsync(new NodeId((ulong)wiped), timeout: Deadline.Long)).Outcome);

        await TestCluster.UntilAsync(async () => (await cluster.GroupAsync(wiped)).Replicas.All(replica => replica.Role == ReplicaRole.Retired));
        Assert.DoesNotContain(Health.OfNode(await cluster[wiped].GetStatusAsync()).Problems, problem => problem.Description.Contains("has not rejoined yet", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_leader_has_a_missing_founder_hosted_under_its_old_id_only_before_the_members_change(bool hasChanged)
    {
        await using TestCluster cluster = await new TestCluster(nodes: 4, OnFirstNode).StartAsync();
        await cluster.KillAsync(3);
        GroupCharter charter = Charters.Of(Group, 1, 2, 3);
        await HostAsync(cluster, node: 1, replica: 1, charter);
        await HostAsync(cluster, node: 2, replica: 2, charter);
        ActorPhysicsClient client = await cluster.ConnectAsync(1, 2, 4);
        await client.PutAsync("k", "v", Group.Value);
        if (hasChanged)
        {
            await HostAsync(cluster, node: 4, replica: 4, charter);
            Assert.Equal(MembershipOutcome.Done, (await new MembershipClient(client, Group).ReplaceAsync(new NodeId(1), new NodeId(4), timeout: Deadline.Long)).Outcome);
        }

        await cluster.StartAsync(3);

        await TestCluster.UntilAsync(async () => (await cluster.FindGroupAsync(3, Group.Value))?.Replicas.Any(replica => replica is { IsLocal: true, Applied.Value: > 0 }) == true);
        Assert.Equal(hasChanged, (await cluster.ReplicaAsync(3, Group.Value)).Replica != new ReplicaId(3));
    }

    private static Task UntilHealthyAsync(TestCluster cluster, int node) =>
        TestCluster.UntilAsync(async () => Health.OfNode(await cluster[node].GetStatusAsync()).Level == HealthLevel.Healthy);

    private static async Task HostAsync(TestCluster cluster, int node, ulong replica, GroupCharter? charter)
    {
        byte[] order = ProtoEncoding.ToArray<HostReplicaOperation.Encoder, HostReplicaOperation>(new HostReplicaOperation(new ReplicaId(replica), charter));
        PeerAnswer answer = await cluster[node].AskAsync(cluster[node].Id, charter?.Group ?? TestCluster.FirstGroup, RequestKind.HostReplica, order, Deadline.Long);
        Assert.True(answer.IsDone, answer.Detail);
    }
}
