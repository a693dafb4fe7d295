using System.Diagnostics.Metrics;
using System.Text.Json;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosts.Tests.Bft;
using ActorPhysics.Hosts.Tests.Mistakes;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Testing;
using static ActorPhysics.Hosts.Tests.HostCluster;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

/// <summary>What health and metrics say of line groups, they say of Byzantine groups and causal spaces too.</summary>
[Collection(nameof(Alone))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ReplicaKindTests
{
    private static readonly GroupId Signed = new(1);

    [Theory]
    [InlineData("query) => _books.Cents", "query) => _books.Cents--", "changed Shop._books")]
    [InlineData("Saved(_books, _orders)", "Saved(_books)", "Shop._orders")]
    public async Task A_mistake_in_the_machine_of_a_Byzantine_group_degrades_health(string correct, string wrong, string warning)
    {
        var build = new Mistake(correct, wrong).Build();
        await using var cluster = new HostCluster(Host.Standalone, nodes: 4) { Machines = (_, machines) => machines.Add("shop", build) };
        await using ActorPhysicsClient client = await StartSignedAsync(cluster, "name = shop, machine = shop");
        for (int count = 0; count < 3; count++)
        {
            await client.WriteAsync(Signed, JsonSerializer.SerializeToUtf8Bytes(new Order(100), JsonSerializerOptions.Web), timeout: CommandLine.Patience);
        }

        await client.ReadAsync(Signed, "{}"u8.ToArray(), timeout: CommandLine.Patience);

        await UntilAsync(async () => Health.OfNode(await cluster.StatusAsync(1)).Problems
            .Any(problem => problem.Level == HealthLevel.Degraded && problem.Description.Contains(warning, StringComparison.Ordinal)));
    }

    [Fact]
    public async Task The_writes_of_a_Byzantine_member_are_timed()
    {
        using var metrics = new Measurements();
        await using var cluster = new HostCluster(Host.Standalone, nodes: 4);
        await using ActorPhysicsClient client = await StartSignedAsync(cluster, "name = timed-members");

        await new KvClient(client, Signed).AddAsync("n", 1, timeout: CommandLine.Patience);

        Meter[] nodes = [.. metrics.Observe("leaders", "timed-members").Select(each => each.Node)];
        Assert.Contains(metrics.Of("fsync.duration"), each => nodes.Contains(each.Node));
    }

    [Fact]
    public async Task The_outbox_commands_pass_over_a_Byzantine_group()
    {
        await using var cluster = new HostCluster(Host.Standalone, nodes: 4);
        await using ActorPhysicsClient client = await StartSignedAsync(cluster, "name = signed");
        await new KvClient(client, Signed).AddAsync("n", 1, timeout: CommandLine.Patience);

        Assert.Equal("0 to be delivered, 0 given up\n", await cluster.SucceedsAsync("outbox"));
    }

    [Theory]
    [BothHosts]
    public async Task A_causal_replica_has_gauges(Host host)
    {
        const string Space = "measured-carts";
        using var metrics = new Measurements();
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, $"spaces = [{{ name = {Space}, mode = causal, replicas = 1 }}]").StartAsync();

        await new CausalSpaceClient(await cluster.ConnectAsync(), Space).UpdateAsync(CrdtUpdate.Put("large", new byte[10_000]));

        await UntilAsync(() => Task.FromResult(metrics.Observe("disk.used", Space).Any(each => each.Value >= 10_000)));
        Assert.Equal([0], metrics.Observe("leaders", Space).Concat(metrics.Observe("leaderless", Space)).Select(each => each.Value).Distinct());
        await UntilAsync(async () => Health.OfNode(await cluster.StatusAsync(1)).Level == HealthLevel.Healthy);
    }

    private static async Task<ActorPhysicsClient> StartSignedAsync(HostCluster cluster, string group)
    {
        TestKeys keys = await TestKeys.CreateAsync(Path.Combine(cluster.Folder, "keys"), "signed");
        cluster.Overrides = node => keys.SettingsOf(node) + $$"""
            actorphysics { cluster.id = signed, config.group = 0, snapshots.every-entries = 2, groups = [{ id = 1, {{group}}, members = [1, 2, 3, 4], failure-model = byzantine }] }
            """;
        await cluster.StartAsync();
        return await keys.ConnectAsync(cluster.AddressOf(1));
    }
}
