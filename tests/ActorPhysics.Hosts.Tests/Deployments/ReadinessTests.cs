using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Deployments;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ReadinessTests
{
    private const long Poison = 13;

    [Theory]
    [BothHosts]
    public async Task A_node_is_not_ready_while_its_build_cannot_read_a_shard_of_the_backup(Host host)
    {
        await using HostCluster old = await new HostCluster(Host.Standalone, nodes: 1) { Machines = (_, machines) => new Build { Version = 2 }.AddTo(machines) }.StartAsync();
        await old.UntilRegisteredAsync();
        ActorPhysicsClient client = await old.ConnectAsync();
        await new ControlClient(client).CreateSpaceAsync(new SpaceSettings { Name = "sums", Specification = "sum", Replicas = 1 });
        (string file, string target) = (Path.Combine(old.Folder, "backup"), Path.Combine(old.Folder, "restored"));
        await BackupFile.SaveAsync(file, output => new BackupClient(client).WriteAsync(output));
        BackupFile.Restore(file, target);
        string settings = string.Join('\n', (await File.ReadAllLinesAsync(BackupFile.SettingsIn(target)!)).Where(line => line.StartsWith("  cluster.", StringComparison.Ordinal)));

        await using HostCluster cluster = await new HostCluster(host, nodes: 1, settings) { Machines = (_, machines) => new Build().AddTo(machines) }.StartAsync();

        await HostCluster.UntilAsync(async () => Health.OfNode(await cluster.StatusAsync(1)).Problems
            .Any(problem => problem.Level == HealthLevel.Unhealthy && problem.Description.Contains("cannot be restored", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_node_that_has_lost_its_storage_is_not_ready_until_it_has_rejoined()
    {
        await using Deployment deployment = await new Deployment(Host.Standalone, nodes: 3, new Build()).StartAsync();

        // Only a leader hears from every member, and so knows what the third one had.
        await HostCluster.UntilLeadsAsync(await deployment.Cluster.ConnectAsync(), new GroupId(1), new NodeId(1));
        await deployment.AddAsync(1);
        await Task.WhenAll(deployment.Cluster.KillAsync(2), deployment.Cluster.WipeAsync(3));

        // One other member can tell it of its loss, and cannot replace it alone.
        await deployment.Cluster.StartAsync(3);
        await HostCluster.UntilAsync(async () => (await deployment.ReplicaAsync(3)).Role == Wire.Requests.ReplicaRole.Retired);

        Assert.Equal(HealthLevel.Unhealthy, (await deployment.HealthAsync(3)).Level);
        await deployment.Cluster.StartAsync(2);
        await deployment.UntilAsync(3, HealthLevel.Healthy);
    }

    [Theory]
    [BothHosts]
    public async Task A_node_whose_build_fails_on_replay_is_never_ready(Host host)
    {
        await using Deployment deployment = await new Deployment(host, nodes: 1, new Build(), hasOtherGroup: true).StartAsync();
        await deployment.AddAsync(Poison);
        await deployment.Cluster.KillAsync(1);

        await deployment.StartAsync(1, new Build { FailsOn = Poison });

        await NeverReadyAsync(deployment, node: 1);
    }

    [Theory]
    [BothHosts]
    [InlineData(Host.SeveralLoops)]
    public async Task A_node_whose_build_fails_where_its_peers_went_on_is_not_ready(Host host)
    {
        await using Deployment deployment = await new Deployment(host, nodes: 3, new Build(), hasOtherGroup: true).StartAsync();
        await deployment.DeployAsync(3, new Build { FailsOn = Poison });
        await deployment.UntilAsync(3, HealthLevel.Healthy);

        await deployment.AddAsync(Poison, 1, 2);
        await HostCluster.UntilAsync(async () => (await deployment.HealthAsync(3)).Problems.Any(IsFatalHalt));

        await deployment.DeployAsync(3, new Build { FailsOn = Poison });
        await NeverReadyAsync(deployment, node: 3);
    }

    [Fact]
    public async Task A_node_is_not_ready_before_it_has_applied_what_it_missed()
    {
        await using Deployment deployment = await new Deployment(Host.Standalone, nodes: 3, new Build(), "protocol.max-batch-bytes = 4 KiB").StartAsync();
        await deployment.Cluster.StopAsync(3);
        MachineClient<long, long, int, long> sum = await deployment.ConnectAsync();
        for (int round = 0; round < 30; round++)
        {
            await Task.WhenAll(Enumerable.Range(0, 1000).Select(_ => sum.ApplyAsync(1).AsTask()));
        }

        await sum.ApplyAsync(Poison);

        await deployment.StartAsync(3, new Build { FailsOn = Poison });

        await NeverReadyAsync(deployment, node: 3);
    }

    [Fact]
    public async Task A_node_that_cannot_read_its_leaders_snapshot_says_so()
    {
        await using Deployment deployment = await new Deployment(Host.Standalone, nodes: 3, new Build(), "snapshots.every-entries = 2", hasOtherGroup: true).StartAsync();
        await deployment.Cluster.StopAsync(3);
        await deployment.DeployAsync(1, new Build { Version = 2 });
        await deployment.DeployAsync(2, new Build { Version = 2 });
        ulong missed = (await deployment.ReplicaAsync(1)).Appended.Value + 1;
        await HostCluster.UntilAsync(async () =>
        {
            await deployment.AddAsync(1, 1, 2);
            return (await deployment.ReplicaAsync(1)).TrimmedThrough.Value > missed && (await deployment.ReplicaAsync(2)).TrimmedThrough.Value > missed;
        });

        await deployment.StartAsync(3, new Build());

        await deployment.UntilStoppedAsync(3);
        Assert.Contains(
            (await deployment.HealthAsync(3)).Problems,
            problem => problem.Level == HealthLevel.Unhealthy && problem.Description.Contains("snapshot is of version 2", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(Host.Standalone, 1)]
    [InlineData(Host.Standalone, 3)]
    [InlineData(Host.Akka, 3)]
    public async Task A_poisoned_command_leaves_all_nodes_ready_through_a_restart_and_the_rollout_of_its_fix(Host host, int nodes)
    {
        await using Deployment deployment = await new Deployment(host, nodes, new Build { FailsOn = Poison }).StartAsync();
        Task<Reply<long>> poisoned = (await deployment.ConnectAsync()).ApplyAsync(Poison).AsTask();
        await Task.WhenAll(deployment.Nodes.Select(deployment.UntilStoppedAsync));
        await AllReadyAsync();

        // A node asks its peers once a second, and takes one that it never saw fail for a sound one.
        await Task.WhenAll(deployment.Nodes.Select(node =>
            HostCluster.UntilAsync(() => deployment.Cluster.OnCoreAsync(node, core => core.Replicas.Find(new GroupId(1))!.HasSeenAllFail))));
        await deployment.DeployAsync(nodes, new Build { FailsOn = Poison });
        await deployment.UntilStoppedAsync(nodes);
        await deployment.UntilAsync(nodes, HealthLevel.Degraded);
        foreach (int node in deployment.Nodes.Reverse())
        {
            await deployment.DeployAsync(node, new Build());
            await deployment.UntilAsync(node, HealthLevel.Healthy);
            await AllReadyAsync();
        }

        Assert.Equal(Poison, (await poisoned).Result);

        async Task AllReadyAsync()
        {
            foreach (int node in deployment.Nodes)
            {
                Assert.DoesNotContain((await deployment.HealthAsync(node)).Problems, IsFatalHalt);
            }
        }
    }

    [Fact]
    public async Task The_fix_for_a_command_that_stopped_every_member_is_ready_before_it_has_a_quorum()
    {
        await using Deployment deployment = await Deployment.StartByzantineAsync(Host.Standalone, new Build { FailsOn = Poison });
        using var giveUp = new CancellationTokenSource();
        Task poisoned = Record.ExceptionAsync((await deployment.ConnectAsync()).ApplyAsync(Poison, cancellation: giveUp.Token).AsTask);
        await Task.WhenAll(deployment.Nodes.Select(deployment.UntilStoppedAsync));
        await giveUp.CancelAsync();
        await poisoned;
        await Task.WhenAll(deployment.Nodes.Select(node => deployment.UntilAsync(node, HealthLevel.Degraded)));

        foreach (int node in deployment.Nodes)
        {
            await deployment.DeployAsync(node, new Build());
            await HostCluster.UntilAsync(async () => (await deployment.HealthAsync(node)).Level != HealthLevel.Unhealthy);
        }

        Assert.Equal(Poison, await deployment.SumAsync());
    }

    [Fact]
    public async Task A_node_whose_results_differ_from_the_log_is_not_ready()
    {
        await using Deployment deployment = await new Deployment(Host.Standalone, nodes: 1, new Build(), hasOtherGroup: true).StartAsync();
        await deployment.AddAsync(5);
        await deployment.AddAsync(0);
        await deployment.Cluster.KillAsync(1);

        await deployment.StartAsync(1, new Build { Factor = 2 });

        await NeverReadyAsync(deployment, node: 1);
    }

    [Fact]
    public async Task An_Akka_node_that_lacks_the_machine_of_a_shard_is_not_ready()
    {
        bool hasMachine = true;
        await using HostCluster cluster = await new HostCluster(Host.Akka, nodes: 1)
        {
            Machines = (node, machines) =>
            {
                if (hasMachine)
                {
                    new Build().AddTo(machines);
                }
            },
        }.StartAsync();
        await cluster.UntilRegisteredAsync();
        await new ControlClient(await cluster.ConnectAsync()).CreateSpaceAsync(new SpaceSettings { Name = "sums", Specification = "sum", Replicas = 1 });
        await HostCluster.UntilAsync(async () => (await cluster.StatusAsync(1)).Groups.Length == 3);
        await cluster.StopAsync(1);
        hasMachine = false;

        await cluster.StartAsync(1);

        Assert.Contains(
            Health.OfNode(await cluster.StatusAsync(1)).Problems,
            problem => problem.Level == HealthLevel.Unhealthy && problem.Description.Contains("'sum' is not registered", StringComparison.Ordinal));
    }

    private static bool IsFatalHalt(HealthProblem problem) => problem.Level == HealthLevel.Unhealthy && problem.Description.Contains("is stopped: halted", StringComparison.Ordinal);

    /// <summary>Probes without a pause, until the halt is all that keeps the node unready.</summary>
    private static async Task NeverReadyAsync(Deployment deployment, int node)
    {
        using var deadline = new CancellationTokenSource(Cli.Tests.Cli.Patience);
        Health health;
        do
        {
            health = await deployment.HealthAsync(node);
            Assert.True(health.Level == HealthLevel.Unhealthy && !deadline.IsCancellationRequested, health.ToString());
        }
        while (!health.Problems.Where(problem => problem.Level == HealthLevel.Unhealthy).All(IsFatalHalt));
    }
}
