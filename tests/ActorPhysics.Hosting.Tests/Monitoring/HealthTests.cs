using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosting.Tests.Nodes;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Monitoring;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class HealthTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Health_follows_the_quorum_of_an_idle_group(bool leaderSurvives)
    {
        await using TestCluster cluster = await new TestCluster(settings: "protocol.quiescence { enabled = true, after = 1 s }").StartAsync();
        NodeStatus[] all = [];
        await TestCluster.UntilAsync(async () =>
        {
            all = await Task.WhenAll(cluster.Running.Select(node => cluster[node].GetStatusAsync()));
            return Health.OfCluster(all).Level == HealthLevel.Healthy && all.All(status => status.GroupsSilent == 1);
        });
        NodeStatus leader = all.Single(status => status.Groups[0].LeaderNode == status.Node);
        NodeStatus[] followers = [.. all.Where(status => status != leader)];

        Assert.All(all, status => Assert.Equal("healthy", Health.OfNode(status).ToString()));
        Assert.Equal(HealthLevel.Degraded, Health.OfCluster([leader, followers[0]]).Level);
        Assert.Equal(
            $"degraded\ngroup '{leader.Groups[0].Name}' lacks a voter: {followers[1].Node} does not run r{followers[1].Node.Value}",
            Health.OfCluster([leader, followers[0], followers[1] with { Groups = [] }]).ToString());
        GroupStatus ofOtherIncarnation = followers[1].Groups[0] with { Incarnation = new GroupIncarnation(leader.Groups[0].Incarnation.Value + 1) };
        Assert.Contains("lacks a voter", Health.OfCluster([leader, followers[0], followers[1] with { Groups = [ofOtherIncarnation] }]).ToString(), StringComparison.Ordinal);
        Assert.Equal(HealthLevel.Unhealthy, Health.OfCluster([leader]).Level);
        Assert.Equal(HealthLevel.Unhealthy, Health.OfCluster(followers).Level);
        Assert.Equal(HealthLevel.Unhealthy, Health.OfCluster(all, [new GroupId(9)]).Level);
        Assert.Equal("degraded\nthe link between n1 and n3 is down", Health.OfCluster([.. all.Select(status => status.Node.Value == 3 ? status with { Unlinked = [new NodeId(1)] } : status)]).ToString());

        // A node that has lost all its replicas is not ready, although the others would serve it.
        NodeStatus wiped = followers[1] with { Groups = [followers[1].Groups[0] with { Replicas = [], Fitness = ReplicaFitness.Rejoining }] };
        Assert.Equal(HealthLevel.Unhealthy, Health.OfUser(wiped, [leader, followers[0], wiped], []).Level);

        int survivor = (int)(leaderSurvives ? leader : followers[0]).Node.Value;
        await Task.WhenAll(cluster.Running.Except([survivor]).ToArray().Select(cluster.KillAsync));
        await TestCluster.UntilAsync(async () => Health.OfNode(await cluster[survivor].GetStatusAsync()).Level == HealthLevel.Unhealthy);
    }
}
