using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Membership;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using static ActorPhysics.Hosts.Tests.HostCluster;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class ReplicaCountTests
{
    private const string OneFounder = """
        groups = [ { id = 2, name = config, machine = config, members = [1] } ]
        spaces = [ { name = orders, shards = 2, replicas = 1, grows = on } ]
        """;

    private static readonly GroupId Config = new(2);

    [Theory]
    [BothHosts]
    public async Task A_cluster_of_one_founder_grows_and_outlives_the_founders_disk(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 3, OneFounder).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync(2, 3);
        await UntilAsync(async () => (await cluster.RunAsync("put", "key", "value", "--space", "orders")).ExitCode == 0);

        await UntilAsync(async () => (await cluster.RunAsync("health", "--strict")).ExitCode == 0 && await HasThreeConfigVotersAsync(client));
        await UntilAsync(async () => (await cluster.RunAsync("nodes", "can-stop", "n1")).ExitCode == 0);
        await AssertFailsAsync(cluster, "would grow to 3 replicas again", "spaces", "set-replicas", "orders", "1");
        await cluster.WipeAsync(1);

        Assert.Equal("value"u8.ToArray(), (await new KvSpaceClient(client, "orders").GetAsync("key")).Result.Value!.Value.ToArray());
        Assert.Equal(3, Assert.Single(await new ControlClient(client).SpacesAsync()).Settings.Replicas);
        await AssertFailsAsync(cluster, "n2 cannot be stopped now", "nodes", "can-stop", "2");

        await cluster.StartAsync(1);
        await UntilAsync(async () => (await cluster.RunAsync("health", "--strict")).ExitCode == 0);
        Assert.Contains("value", await cluster.SucceedsAsync("get", "key", "--space", "orders"), StringComparison.Ordinal);
    }

    [Theory]
    [BothHosts]
    public async Task A_sole_founder_that_lost_its_disk_founds_nothing_while_the_other_nodes_are_down(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 3, OneFounder + "\ncluster.needs-all-founders = on").StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await UntilAsync(async () => (await cluster.RunAsync("put", "key", "value", "--space", "orders")).ExitCode == 0);
        await UntilAsync(async () => (await cluster.RunAsync("health", "--strict")).ExitCode == 0 && await HasThreeConfigVotersAsync(client));
        await Task.WhenAll(cluster.KillAsync(2), cluster.KillAsync(3));

        await cluster.WipeAsync(1);
        await cluster.StartAsync(1);
        await UntilAsync(async () => await cluster.StatusAsync(1) is var status && (!status.Foundings.IsEmpty || WaitsForOthers(status)));
        Assert.Empty((await cluster.StatusAsync(1)).Foundings);

        await Task.WhenAll(cluster.StartAsync(2), cluster.StartAsync(3));
        await UntilAsync(async () => (await cluster.RunAsync("health", "--strict")).ExitCode == 0);
        Assert.Contains("value", await cluster.SucceedsAsync("get", "key", "--space", "orders"), StringComparison.Ordinal);

        static bool WaitsForOthers(NodeStatus status) =>
            status.Problems.Any(problem => problem.Description.Contains("only when all of n1, n2, n3 run", StringComparison.Ordinal));
    }

    [Theory]
    [BothHosts]
    public async Task A_cluster_grows_although_its_founder_takes_no_replicas(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 4, OneFounder)
        {
            Overrides = node => node == 1 ? "actorphysics.node.takes-replicas = off" : "",
        }.StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var control = new ControlClient(client);

        await UntilAsync(() => HasThreeConfigVotersAsync(client));
        await UntilAsync(async () =>
            await control.DescribeAsync("orders") is not null && (await MembersOfShardsAsync(control)).All(count => count == 3));

        Assert.Equal([2UL, 3, 4], (await control.NodesAsync()).Select(each => each.Node.Node.Value));
    }

    [Theory]
    [BothHosts]
    public async Task A_backup_of_one_node_grows_when_it_is_restored_on_three(Host host)
    {
        await using HostCluster old = await new HostCluster(Host.Standalone, nodes: 1, OneFounder).StartAsync();
        await UntilAsync(async () => (await old.RunAsync("put", "key", "value", "--space", "orders")).ExitCode == 0);
        (string file, string target) = (Path.Combine(old.Folder, "backup"), Path.Combine(old.Folder, "restored"));
        await old.SucceedsAsync("backup", file);
        BackupFile.Restore(file, target);
        string settings = await File.ReadAllTextAsync(BackupFile.SettingsIn(target)!) + "actorphysics.group-defaults.members = [1]";

        await using HostCluster cluster = await new HostCluster(host, nodes: 3, OneFounder) { Overrides = _ => settings }.StartAsync();

        ActorPhysicsClient client = await cluster.ConnectAsync();
        await UntilAsync(async () => (await cluster.RunAsync("health", "--strict")).ExitCode == 0 && await HasThreeConfigVotersAsync(client));
        foreach (var shard in (await new ControlClient(client).DescribeAsync("orders"))!.Groups)
        {
            var membership = new MembershipClient(client, shard.Configuration.Group);
            Assert.Equal(3, (await membership.DescribeAsync()).Configuration.Quorums.Members.Length);
        }

        await cluster.KillAsync(1);

        // The config group records a change after the shard has made it.
        await UntilAsync(async () => (await MembersOfShardsAsync(new ControlClient(client))).SequenceEqual([3, 3]));
        Assert.Contains("value", await cluster.SucceedsAsync("get", "key", "--space", "orders"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Two_nodes_do_not_grow_and_fail_the_strict_check_until_an_operator_adds_copies()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 2, OneFounder).StartAsync();
        await cluster.UntilRegisteredAsync();

        await UntilAsync(async () => (await cluster.RunAsync("health")).Output.Contains("'orders' has 1 of 3 copies", StringComparison.Ordinal));
        await AssertFailsAsync(cluster, "group 'config' has 1 of 3 copies", "health", "--strict");
        await AssertFailsAsync(cluster, "group 'config' has no quorum without n1", "nodes", "can-stop", "node-1");
        await AssertFailsAsync(cluster, "no node 'n7'", "nodes", "can-stop", "n7");

        await cluster.SucceedsAsync("spaces", "set-replicas", "orders", "2");
        await cluster.SucceedsAsync("members", "2", "add", "2");
        await UntilAsync(async () => (await cluster.RunAsync("health", "--strict")).ExitCode == 0);
    }

    [Theory]
    [BothHosts]
    public async Task An_operator_raises_and_lowers_a_chosen_number_around_a_split_and_a_merge(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 3, OneFounder + "\nconfig.auto-grow = off").StartAsync();
        await cluster.UntilRegisteredAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var control = new ControlClient(client);
        await UntilAsync(async () => (await cluster.RunAsync("put", "key", "value", "--space", "orders")).ExitCode == 0);
        await UntilAsync(async () => await cluster.RunAsync("health", "--strict") is { ExitCode: 0 } health
            && health.Output.Contains("'orders' has one copy", StringComparison.Ordinal));

        await AssertFailsAsync(cluster, "would need 4 nodes", "spaces", "set-replicas", "orders", "4");
        await AssertFailsAsync(cluster, "at least one replica", "spaces", "set-replicas", "orders", "0");
        await cluster.SucceedsAsync("spaces", "set-replicas", "orders", "3");
        await cluster.SucceedsAsync("split", "orders", "--into", "3");
        Assert.Equal([3, 3, 3], await MembersOfShardsAsync(control));

        await cluster.SucceedsAsync("spaces", "set-replicas", "orders", "1");
        await cluster.SucceedsAsync("merge", "orders", "--into", "2");
        Assert.Equal(ControlOutcome.Unchanged, (await control.SetReplicasAsync("orders", 1)).Outcome);
        Assert.Contains("value", await cluster.SucceedsAsync("get", "key", "--space", "orders"), StringComparison.Ordinal);
        Assert.False(await HasThreeConfigVotersAsync(client));
    }

    [Fact]
    public async Task A_node_cannot_be_stopped_while_min_in_sync_or_a_causal_space_needs_it()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone).StartAsync();
        await cluster.UntilRegisteredAsync();
        await cluster.SucceedsAsync("spaces", "create", "loose", "--authority", "assigned", "--min-in-sync", "2");
        await cluster.SucceedsAsync("spaces", "create", "carts", "--mode", "causal");
        await UntilAsync(async () => (await cluster.RunAsync("nodes", "can-stop", "n2")).ExitCode == 0);

        await cluster.SucceedsAsync("spaces", "create", "tight", "--authority", "assigned", "--min-in-sync", "3");
        await AssertFailsAsync(cluster, "tight/sh1", "nodes", "can-stop", "n2", "--json");

        await Task.WhenAll(cluster.KillAsync(1), cluster.KillAsync(3));
        await AssertFailsAsync(cluster, "space 'carts' has no other replica", "nodes", "can-stop", "n2");
    }

    [Fact]
    public async Task A_shard_without_a_quorum_degrades_a_node_whose_other_groups_work()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone).StartAsync();
        await cluster.UntilRegisteredAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var control = new ControlClient(client);
        var pairs = new SpaceSettings { Name = "pairs", Specification = "kv", Replicas = 2 };
        await UntilAsync(async () => (await control.CreateSpaceAsync(pairs)).IsSo);
        await new KvSpaceClient(client, "pairs").PutAsync("key", new byte[] { 7 });
        int[] holders = [.. (await control.DescribeAsync("pairs"))!.Groups[0].Configuration.Members.Select(member => (int)member.Node.Value)];

        await cluster.KillAsync(holders[0]);

        await UntilAsync(async () => Health.OfNode(await cluster.StatusAsync(holders[1])) is { Level: HealthLevel.Degraded } health
            && health.Problems.Any(problem => problem.Description.Contains("'pairs/sh1'", StringComparison.Ordinal)));
        await UntilAsync(async () =>
        {
            NodeStatus[] answers = await Task.WhenAll(Enumerable.Range(1, 3).Except([holders[0]]).Select(cluster.StatusAsync));
            return Health.OfCluster(answers).Level == HealthLevel.Unhealthy && Health.OfUser(answers[0], answers, []).Level == HealthLevel.Degraded;
        });
    }

    private static async Task<bool> HasThreeConfigVotersAsync(ActorPhysicsClient client) =>
        await new MembershipClient(client, Config).DescribeAsync() is { IsSettled: true, Configuration.Quorums.Members.Length: 3 };

    private static async Task<IEnumerable<int>> MembersOfShardsAsync(ControlClient control) =>
        (await control.DescribeAsync("orders"))!.Groups.Select(group => group.Configuration.Members.Length);

    private static async Task AssertFailsAsync(HostCluster cluster, string reason, params string[] command)
    {
        CliResult result = await cluster.RunAsync(command);
        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains(reason, $"{result}", StringComparison.Ordinal);
    }
}
