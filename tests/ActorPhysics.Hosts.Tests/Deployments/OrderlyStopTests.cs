using ActorPhysics.Client;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Deployments;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class OrderlyStopTests
{
    [Theory]
    [InlineData(Host.Standalone, 1, "memory")]
    [InlineData(Host.Standalone, 1, "disk")]
    [InlineData(Host.SeveralLoops, 3, "memory")]
    [InlineData(Host.Akka, 1, "disk")]
    [InlineData(Host.Akka, 3, "memory")]
    public async Task The_next_build_applies_no_command_again(Host host, int nodes, string storage)
    {
        bool isOnDisk = storage == "disk";
        await using Deployment deployment = await new Deployment(host, nodes, new Build { IsOnStore = isOnDisk }, $"group-defaults.storage = {storage}").StartAsync();
        await deployment.AddAsync(5);
        await Task.WhenAll(deployment.Nodes.Select(deployment.Cluster.StopAsync));
        var next = new Build { Factor = 2, IsOnStore = isOnDisk };

        await Task.WhenAll(deployment.Nodes.Select(node => deployment.StartAsync(node, next)));

        await Task.WhenAll(deployment.Nodes.Select(node => deployment.UntilAsync(node, HealthLevel.Healthy)));
        Assert.Equal((5, 0), (await deployment.SumAsync(), next.Applied));
    }

    [Theory]
    [BothHosts]
    public async Task No_command_that_a_stopping_leader_acknowledges_follows_its_snapshot(Host host)
    {
        await using Deployment deployment = await new Deployment(host, nodes: 1, new Build()).StartAsync();
        MachineClient<long, long, int, long> sum = await deployment.ConnectAsync();
        using var stopped = new CancellationTokenSource();
        long acknowledged = 0;
        Task[] writers = [.. Enumerable.Range(0, 8).Select(_ => Record.ExceptionAsync(WriteAsync))];
        await HostCluster.UntilAsync(() => Task.FromResult(Interlocked.Read(ref acknowledged) > 50));

        await deployment.Cluster.StopAsync(1);
        await stopped.CancelAsync();
        await Task.WhenAll(writers);
        await deployment.StartAsync(1, new Build { Factor = 0 });

        Assert.InRange(await deployment.SumAsync(), acknowledged, acknowledged + writers.Length);

        async Task WriteAsync()
        {
            while (true)
            {
                await sum.ApplyAsync(1, cancellation: stopped.Token);
                Interlocked.Increment(ref acknowledged);
            }
        }
    }

    [Theory]
    [InlineData(Host.Standalone, 2)]
    [InlineData(Host.Akka, 2)]
    [InlineData(Host.Standalone, 1)]
    public async Task A_build_that_is_put_back_starts_although_it_cannot_read_the_last_snapshot(Host host, int nextVersion)
    {
        await using Deployment deployment = await new Deployment(host, nodes: 1, new Build()).StartAsync();
        await deployment.AddAsync(5);
        await deployment.DeployAsync(1, new Build { Version = nextVersion, HasNewFormat = true });
        await deployment.AddAsync(7);

        // A run without commands takes no snapshot, which would push the earlier build's out.
        await deployment.DeployAsync(1, new Build { Version = nextVersion, HasNewFormat = true });
        await deployment.UntilAsync(1, HealthLevel.Healthy);
        var earlier = new Build();
        await deployment.DeployAsync(1, earlier);

        Assert.Equal((12, 1), (await deployment.SumAsync(), earlier.Applied));
        await deployment.DeployAsync(1, earlier);
        Assert.Equal((12, 1), (await deployment.SumAsync(), earlier.Applied));
    }

    [Fact]
    public async Task An_earlier_version_that_has_no_snapshot_of_its_own_replays_the_whole_log()
    {
        await using Deployment deployment = await new Deployment(Host.Standalone, nodes: 1, new Build { Version = 2 }).StartAsync();
        await deployment.AddAsync(5);

        await deployment.DeployAsync(1, new Build());

        Assert.Equal(5, await deployment.SumAsync());
    }

    [Fact]
    public async Task A_node_can_go_back_after_several_stops_while_its_version_is_not_in_force()
    {
        await using Deployment deployment = await new Deployment(Host.Standalone, nodes: 3, new Build()).StartAsync();
        await deployment.AddAsync(1);
        for (int run = 0; run < 2; run++)
        {
            await deployment.DeployAsync(3, new Build { Version = 2, IsVersioned = true });
            await deployment.AddAsync(1);
        }

        await deployment.DeployAsync(3, new Build());

        Assert.Equal(4, await deployment.AddAsync(1));
    }

    [Theory]
    [BothHosts]
    public async Task A_snapshot_that_fails_leaves_the_log_to_be_replayed(Host host)
    {
        await using Deployment deployment = await new Deployment(host, nodes: 1, new Build { OnCapture = () => throw new InvalidOperationException("a bug") }, "snapshots.stop-timeout = 1 h").StartAsync();
        await deployment.AddAsync(5);
        var next = new Build();

        await deployment.DeployAsync(1, next).WaitAsync(Cli.Tests.Cli.Patience);

        Assert.Equal((5, 1), (await deployment.SumAsync(), next.Applied));
    }

    [Fact]
    public async Task A_capture_that_never_returns_does_not_hold_up_the_stop()
    {
        var released = new TaskCompletionSource();
        await using Deployment deployment = await new Deployment(Host.Standalone, nodes: 1, new Build { OnCapture = released.Task.Wait }, "snapshots.stop-timeout = 200 ms").StartAsync();
        await deployment.AddAsync(5);

        Exception? failure = await Record.ExceptionAsync(() => deployment.Cluster.StopAsync(1).WaitAsync(Cli.Tests.Cli.Patience));

        released.SetResult();
        Assert.Null(failure);
    }

    [Theory]
    [BothHosts]
    public async Task The_members_of_a_Byzantine_group_apply_no_block_again(Host host)
    {
        await using Deployment deployment = await Deployment.StartByzantineAsync(host, new Build());
        await deployment.AddAsync(5);
        await Task.WhenAll(deployment.Nodes.Select(deployment.Cluster.StopAsync));

        await Task.WhenAll(deployment.Nodes.Select(node => deployment.StartAsync(node, new Build { Factor = 2 })));

        Assert.Equal(7, await deployment.AddAsync(1));
    }
}
