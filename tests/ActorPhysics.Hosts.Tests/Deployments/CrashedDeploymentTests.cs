using ActorPhysics.Client;
using ActorPhysics.Client.Recovery;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Deployments;

/// <summary>Every node is killed, and starts with a build that gives other results.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class CrashedDeploymentTests
{
    [Theory]
    [InlineData(Host.Akka, "memory")]
    [InlineData(Host.SeveralLoops, "disk")]
    public async Task No_node_is_ready_until_the_difference_is_accepted(Host host, string storage)
    {
        bool isOnDisk = storage == "disk";
        await using Deployment deployment = await new Deployment(host, nodes: 3, new Build { IsOnStore = isOnDisk }, $"group-defaults.storage = {storage}").StartAsync();
        LogIndex entry = await WriteAsync(deployment);

        await CrashIntoAsync(deployment, new Build { Factor = 2, IsOnStore = isOnDisk });

        await AssertStoppedAsync(deployment, $"other results for entry {entry.Value} (Int64)");
        await new RecoveryClient(await deployment.Cluster.ConnectAsync(), new GroupId(1)).AcceptResultsAsync(entry);
        Assert.Equal(12, await deployment.AddAsync(1));
        await Task.WhenAll(deployment.Nodes.Select(node => deployment.UntilAsync(node, HealthLevel.Healthy)));
    }

    [Theory]
    [BothHosts]
    public async Task A_replica_that_gets_the_accepted_state_before_the_acceptance_is_healthy(Host host)
    {
        await using Deployment deployment = await new Deployment(host, nodes: 3, new Build()).StartAsync();
        LogIndex entry = await WriteAsync(deployment);
        await CrashIntoAsync(deployment, new Build { Factor = 2 });
        await AssertStoppedAsync(deployment, $"other results for entry {entry.Value} (Int64)");

        // The first replica's state is accepted, since all differ in the same entry.
        ReplicaId leader = ReplicaId.None;
        await HostCluster.UntilAsync(async () => !(leader = (await deployment.Cluster.StatusAsync(1)).Groups.Single().LeaderReplica).IsNone);
        int follower = leader.Value == 3 ? 2 : 3;
        await deployment.Cluster.HoldAsync(follower, PausePoint.BeforeEntries);
        await new RecoveryClient(await deployment.Cluster.ConnectAsync(), new GroupId(1)).AcceptResultsAsync(entry);
        await deployment.Cluster.HoldAsync(follower, PausePoint.None);

        Assert.Equal(12, await deployment.AddAsync(1));
        Assert.Empty((await deployment.Cluster.StatusAsync(follower)).Groups.Single().Warnings);
    }

    [Theory]
    [BothHosts]
    public async Task The_members_of_a_Byzantine_group_stop_until_the_build_is_rolled_back(Host host)
    {
        await using Deployment deployment = await Deployment.StartByzantineAsync(host, new Build());
        LogIndex block = await WriteAsync(deployment);

        await CrashIntoAsync(deployment, new Build { Factor = 2 });

        await AssertStoppedAsync(deployment, $"other results for block {block.Value} (Int64)");
        await CrashIntoAsync(deployment, new Build());
        Assert.Equal(6, await deployment.AddAsync(1));
    }

    /// <summary>Adds 5. The digest of that command is durable everywhere once the next command is.</summary>
    private static async Task<LogIndex> WriteAsync(Deployment deployment)
    {
        MachineClient<long, long, int, long> sum = await deployment.ConnectAsync();
        LogIndex entry = (await sum.ApplyAsync(5)).Coordinate.Index;
        await deployment.AddAsync(0);
        LogIndex last = (await sum.ApplyAsync(0)).Coordinate.Index;
        await Task.WhenAll(deployment.Nodes.Select(node => HostCluster.UntilAsync(async () => (await deployment.ReplicaAsync(node)).Durable >= last)));
        return entry;
    }

    private static async Task CrashIntoAsync(Deployment deployment, Build build)
    {
        await Task.WhenAll(deployment.Nodes.Select(deployment.Cluster.KillAsync));
        await Task.WhenAll(deployment.Nodes.Select(node => deployment.StartAsync(node, build)));
    }

    private static async Task AssertStoppedAsync(Deployment deployment, string reason)
    {
        foreach (int node in deployment.Nodes)
        {
            await deployment.UntilStoppedAsync(node);
            Assert.Contains(reason, (await deployment.ReplicaAsync(node)).StoppedBecause, StringComparison.Ordinal);
            Assert.Equal(HealthLevel.Unhealthy, (await deployment.HealthAsync(node)).Level);
        }
    }
}
