using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Assigned;

public sealed class AssignedSpaceTests
{
    private const string Config = "{ id = 2, name = config, machine = config, members = [1, 2, 3] }";
    private const string Pair = "{ id = 3, name = pair, authority = assigned, members = [1, 2] }";

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Groups_and_spaces_outlive_a_primary_and_refuse_writes_below_min_in_sync(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: $$"""
            groups = [ {{Config}}, {{Pair}}, { id = 4, name = strict, authority = assigned, min-in-sync = 2, members = [1, 2] } ]
            spaces = [ { name = orders, authority = assigned, replicas = 2 }, { name = ledger } ]
            """).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var (pair, strict) = (new KvClient(client, new GroupId(3)), new KvClient(client, new GroupId(4)));
        var (orders, ledger) = (new KvSpaceClient(client, "orders"), new KvSpaceClient(client, "ledger"));
        await HostCluster.UntilAsync(async () => (await new ControlClient(client).SpacesAsync()).Length == 2);
        await pair.PutAsync("k", new byte[] { 1 });
        await strict.PutAsync("k", new byte[] { 2 });

        // A backup that has not heard of the commit could not tell that the write has two copies.
        await HostCluster.UntilAsync(async () => (await Failover.StatusAsync(client)).All(group => group.Replicas[0].Committed == group.Replicas[0].Appended));

        await Failover.KillPrimaryAsync(client, groups: 3, cluster.KillAsync, cluster.StartAsync);

        await HostCluster.UntilAsync(async () => (await client.Transactions.ExecuteAsync([orders.Add("a", -5), ledger.Add("b", 5)])).Fate == TransactionFate.Committed);
        Assert.Equal(1, (await pair.GetAsync("k", ReadLevel.Quorum)).Result.Value!.Value.Span[0]);
        Assert.Equal(2, (await strict.GetAsync("k")).Result.Value!.Value.Span[0]);
        await HostCluster.UntilAsync(() => FailsAsync(strict, because: "min-in-sync is 2"));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_wiped_member_is_replaced_and_one_that_is_out_of_sync_waits_for_a_forced_recovery()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, settings: $$"""
            groups = [ { id = 2, name = config, machine = config, members = [3] }, {{Pair}} ]
            """).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var pair = new KvClient(client, new GroupId(3));
        await pair.PutAsync("k", new byte[] { 1 });
        int wiped = await Failover.KillPrimaryAsync(client, groups: 1, cluster.KillAsync, cluster.StartAsync);
        await pair.PutAsync("k", new byte[] { 2 });
        Directory.Delete(cluster.DataOf(wiped), recursive: true);
        await cluster.StartAsync(wiped);

        int stale = await Failover.KillPrimaryAsync(client, groups: 1, cluster.KillAsync, cluster.StartAsync);
        await pair.PutAsync("k", new byte[] { 3 });
        await cluster.KillAsync(3 - stale);
        await cluster.StartAsync(stale);
        await HostCluster.UntilAsync(async () => await FailsAsync(new KvClient(await cluster.ConnectAsync(), pair.Group), because: "waiting for an in-sync member"));
        await HostCluster.UntilAsync(async () => (await cluster.RunAsync("recover", "3", "--accept-loss")).ExitCode == 0);

        Assert.Equal(2, (await pair.GetAsync("k")).Result.Value!.Value.Span[0]);
    }

    [Theory]
    [InlineData("groups = [ { id = 1, name = g, authority = assigned } ]", "needs a config group")]
    [InlineData("groups = [ { id = 1, name = g, min-in-sync = 2 } ]", "min-in-sync needs authority = assigned")]
    [InlineData("config.group = 2, groups = [ { id = 2, name = c, machine = config, members = [1], authority = assigned } ]", "must be elected itself")]
    [InlineData("config.group = 2, groups = [ " + Config + ", { id = 3, name = g, members = [1], authority = assigned, min-in-sync = 2 } ]", "has 1 member(s)")]
    [InlineData("config.group = 2, groups = [ " + Config + " ], spaces = [ { name = s, authority = assigned, witnesses = 1 } ]", "takes no witnesses")]
    public void Settings_that_do_not_fit_are_refused(string settings, string reason) => Assert.Contains(
        reason, Assert.Throws<ConfigurationException>(() => NodeOptions.FromText($"actorphysics {{ {settings} }}", "test")).Message, StringComparison.Ordinal);

    private static async Task<bool> FailsAsync(KvClient group, string because) =>
        (await Assert.ThrowsAnyAsync<RequestException>(async () => await group.PutAsync("refused", new byte[1], TimeSpan.FromMilliseconds(500))))
        .Message.Contains(because, StringComparison.Ordinal);
}
