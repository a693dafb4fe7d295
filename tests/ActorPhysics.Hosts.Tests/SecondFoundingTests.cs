using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosts.Tests.Entities;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Nodes 1 and 2 lose their disks, and start again while node 3 is down.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class SecondFoundingTests
{
    private const string Survivor = "n3 holds the data of an older cluster";
    private const int Shards = 4;

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task The_younger_cluster_stops_for_good_and_the_commands_lead_to_the_survivors_data(Host host)
    {
        await using HostCluster cluster = await EntityCluster.New(host).StartAsync();
        await cluster.EntitiesOf(1).Get<Wallet>("anna").AskAsync(new Add(500));
        await LoseTwoDisksAsync(cluster, Shards);
        await PutAsync(cluster, 2);
        await UntilFoundedAsync(cluster);
        await BackupFailsAsync(cluster, "founded without n3");

        await cluster.StartAsync(3);
        await UntilStoppedAsync(cluster);
        await cluster.KillAsync(3);
        await RestartAsync(cluster, 1, 2);
        Health health = Health.OfNode(await cluster.StatusAsync(1));
        Assert.Equal(HealthLevel.Unhealthy, health.Level);
        Assert.StartsWith(Survivor, health.Problems[0].Description, StringComparison.Ordinal);
        await BackupFailsAsync(cluster, Survivor);

        await cluster.StartAsync(3);
        foreach (string command in (string[])["health", "diagnose"])
        {
            CliResult result = await cluster.RunAsync(command);
            Assert.True(result.ExitCode == 1 && result.Output.Contains(Survivor, StringComparison.Ordinal), result.ToString());
        }

        await RecoverAsync(cluster, Shards);
        Assert.Equal(500, await cluster.EntitiesOf(3).Get<Wallet>("anna").AskAsync(new Add(0)));
        foreach (int node in (int[])[1, 2])
        {
            await cluster.WipeAsync(node);
            await cluster.StartAsync(node);
            await HostCluster.UntilAsync(async () => (await cluster.StatusAsync(node)).Groups.All(group => group.Group.Value > 2
                || group.Replicas.All(replica => replica.Role == ReplicaRole.Retired)));
            await cluster.SucceedsAsync("members", "1", "add", $"{node}");
        }

        await ReplacedDiskTests.UntilHealedAsync(cluster, former: [], Shards);
        await cluster.KillAsync(3);
        Assert.Equal(501, await cluster.EntitiesOf(1).Get<Wallet>("anna").AskAsync(new Add(1)));
        Assert.Equal(1, await GetAsync(cluster));
    }

    [Fact]
    public async Task An_operator_can_keep_the_younger_cluster()
    {
        await using HostCluster cluster = await new HostCluster(Host.SeveralLoops).StartAsync();
        await LoseTwoDisksAsync(cluster, shards: 0);
        await PutAsync(cluster, 2);
        await UntilFoundedAsync(cluster);
        string ids = string.Join(',', (await cluster.StatusAsync(1)).Foundings.Select(founding => founding.Id));
        await cluster.StartAsync(3);
        await UntilStoppedAsync(cluster);

        cluster.Overrides = _ => $"actorphysics.cluster.keep-founding = \"{ids}\"";
        await RestartAsync(cluster, 1, 2);
        Assert.Equal(2, await GetAsync(cluster));
        await BackupFailsAsync(cluster, "one history on n1, n2 and another on n3");

        await cluster.WipeAsync(3);
        await cluster.StartAsync(3);
        await ReplacedDiskTests.UntilHealedAsync(cluster, former: [], shards: 0);
        cluster.Overrides = _ => "";
        await RestartAsync(cluster, 1, 2);
        Assert.Equal(2, await GetAsync(cluster));
    }

    [Theory]
    [BothHosts]
    public async Task Two_empty_nodes_found_nothing_if_all_founders_are_needed(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: "cluster.needs-all-founders = on").StartAsync();
        await LoseTwoDisksAsync(cluster, shards: 0);
        await HostCluster.UntilAsync(async () =>
            Health.OfNode(await cluster.StatusAsync(1)).ToString().Contains("only when all of n1, n2, n3 run", StringComparison.Ordinal));
        await BackupFailsAsync(cluster, "no leader answers");

        await cluster.StartAsync(3);
        await RecoverAsync(cluster, shards: 0);

        Assert.Equal(1, await GetAsync(cluster));
        Assert.DoesNotContain((await cluster.StatusAsync(1)).Foundings, founding => founding.IsStopped);
    }

    [Fact]
    public async Task A_node_with_only_shards_stops_the_younger_cluster_and_keeps_them()
    {
        const string Space = "spaces = [{ name = orders, shards = 1, replicas = 4 }]";
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 4, Space).StartAsync();
        await HostCluster.UntilAsync(async () => !(await cluster.StatusAsync(4)).Foundings.IsEmpty);
        await cluster.StopAsync(4);
        await cluster.KillAsync(3);
        await WipeTwoAsync(cluster);
        await UntilFoundedAsync(cluster);

        await cluster.StartAsync(4);
        await UntilStoppedAsync(cluster);

        Assert.Equal(new NodeId(4), (await cluster.StatusAsync(1)).Foundings.Single().Survivor);
        Assert.Null(Assert.Single(LocalReplica.AllOf(await cluster.StatusAsync(4))).Outage);
    }

    private static async Task LoseTwoDisksAsync(HostCluster cluster, int shards)
    {
        await PutAsync(cluster, 1);
        await ReplacedDiskTests.UntilHealedAsync(cluster, former: [], shards);
        ILookup<GroupId, LogIndex> committed = (await Task.WhenAll(Enumerable.Range(1, 3).Select(cluster.StatusAsync)))
            .SelectMany(LocalReplica.AllOf).ToLookup(replica => replica.Group.Group, replica => replica.Status.Committed);
        await HostCluster.UntilAsync(async () => await cluster.StatusAsync(3) is { Foundings.Length: 2 } status
            && LocalReplica.AllOf(status).All(replica => replica.Status.Durable >= committed[replica.Group.Group].Max()));
        await cluster.StopAsync(3);
        await WipeTwoAsync(cluster);
    }

    private static async Task WipeTwoAsync(HostCluster cluster)
    {
        await cluster.WipeAsync(1);
        await cluster.WipeAsync(2);
        await cluster.StartAsync(1);
        await cluster.StartAsync(2);
    }

    private static async Task RestartAsync(HostCluster cluster, params int[] nodes)
    {
        foreach (int node in nodes)
        {
            await cluster.StopAsync(node);
        }

        foreach (int node in nodes)
        {
            await cluster.StartAsync(node);
        }
    }

    /// <summary>The command is refused for a replica that is still starting, and for a group that elects a leader by itself.</summary>
    private static Task RecoverAsync(HostCluster cluster, int shards) => HostCluster.UntilAsync(async () =>
    {
        await cluster.RunAsync("recover", "--all", "--accept-loss");
        return LocalReplica.AllOf(await cluster.StatusAsync(3)).Count(replica => replica.KnowsLeader) == 2 + shards;
    });

    private static Task UntilFoundedAsync(HostCluster cluster) => UntilBothAsync(cluster, status => status.Foundings.Length == 2);

    private static Task UntilStoppedAsync(HostCluster cluster) =>
        UntilBothAsync(cluster, status => status.Foundings.Any(founding => founding.Group == status.ConfigGroup && founding.IsStopped));

    private static Task UntilBothAsync(HostCluster cluster, Func<NodeStatus, bool> holds) =>
        HostCluster.UntilAsync(async () => holds(await cluster.StatusAsync(1)) && holds(await cluster.StatusAsync(2)));

    private static async Task BackupFailsAsync(HostCluster cluster, string reason)
    {
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await HostCluster.UntilAsync(async () =>
        {
            var cut = new ClusterCut(client, CancellationToken.None);
            Assert.Null(await cut.TakeAsync(pauseMs: 1000));
            return cut.Trouble.Contains(reason, StringComparison.Ordinal);
        });
    }

    private static async Task PutAsync(HostCluster cluster, byte value) =>
        await new KvClient(await cluster.ConnectAsync(), new GroupId(1)).PutAsync("key", new[] { value });

    private static async Task<int> GetAsync(HostCluster cluster) =>
        (await new KvClient(await cluster.ConnectAsync(), new GroupId(1)).GetAsync("key")).Result.Value!.Value.Span[0];
}
