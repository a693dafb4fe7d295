using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Escrow;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Escrow;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Crdts;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class EscrowTests
{
    private const string Settings = """
        actorphysics {
          groups = [ { id = 1, name = ledger, machine = escrow, members = [1] }, { id = 2, name = config, machine = config, members = [1] } ]
          spaces = [ { name = sales, mode = causal, replicas = 2 } ]
        }
        """;

    [Fact]
    public async Task A_space_over_its_quota_returns_rights_but_refuses_spends()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 2) { Overrides = _ => $"{Settings}\nactorphysics.quota.max-state-bytes = 1 MiB" }.StartAsync();
        EscrowClient holder = await HolderAsync(cluster, 1);
        await holder.SupplyAsync(30);
        Assert.Equal(10, (await holder.TopUpAsync()).Held);
        var sales = new CausalSpaceClient(await cluster.ConnectAsync(), "sales") { Node = new NodeId(1) };
        await sales.UpdateAsync(CrdtUpdate.Put("a", new byte[500_000]));
        await sales.UpdateAsync(CrdtUpdate.Put("b", new byte[600_000]));
        await HostCluster.UntilAsync(async () => await Record.ExceptionAsync(() => sales.UpdateAsync(CrdtUpdate.Increment("likes")).AsTask()) is RequestRefusedException);

        Assert.Contains("Quota reached", (await Assert.ThrowsAsync<RequestRefusedException>(() => holder.SpendAsync("order"))).Message, StringComparison.Ordinal);
        await holder.RecoverAsync();
        await holder.ReleaseAsync();
        Assert.Equal(30, (await holder.ReadLedgerAsync()).Available);
    }

    [Theory]
    [BothHosts]
    public async Task A_holder_spends_alone_and_its_rights_stay_frozen_until_it_vouches_for_its_log(Host host)
    {
        var highest = new Highest();
        await using HostCluster cluster = await new HostCluster(host, nodes: 2) { Overrides = _ => Settings, Machines = (_, machines) => machines.Crdts.Add(highest) }.StartAsync();
        EscrowClient second = await HolderAsync(cluster, 2);
        await Assert.ThrowsAsync<RequestRefusedException>(() => second.SpendAsync("before the pool exists"));
        await second.SupplyAsync(30);
        Assert.Equal(SpendOutcome.Exhausted, await second.SpendAsync("too many", 31));
        Assert.Equal(10, (await second.TopUpAsync()).Held);

        await cluster.KillAsync(1);
        EscrowClient alone = await HolderAsync(cluster, 2, TimeSpan.FromMilliseconds(50));
        Assert.Equal(SpendOutcome.Spent, await alone.SpendAsync("a", 3));
        Assert.Equal(SpendOutcome.LedgerUnreachable, await alone.SpendAsync("b", 8));
        await Assert.ThrowsAsync<RequestRefusedException>(() => alone.SpendAsync("a", 2));

        await cluster.KillAsync(2);
        await cluster.StartAsync(1);
        await cluster.StartAsync(2);
        EscrowClient first = await HolderAsync(cluster, 1);
        SpendOutcome[] rush = await Task.WhenAll(Enumerable.Range(0, 25).Select(order => first.SpendAsync($"order-{order}")));
        Assert.Equal((20, 5), (rush.Count(each => each == SpendOutcome.Spent), rush.Count(each => each == SpendOutcome.Exhausted)));

        EscrowClient restarted = await HolderAsync(cluster, 2);
        Assert.Equal(SpendOutcome.Exhausted, await restarted.SpendAsync("c"));
        await restarted.RecoverAsync();
        Assert.Equal(7, (await restarted.TopUpAsync()).Held + (await first.TopUpAsync()).Held);
        Assert.Equal(SpendOutcome.Spent, await restarted.SpendAsync("a", 3));
        await restarted.ReleaseAsync();
        await first.ReleaseAsync();
        EscrowPool pool = await first.ReadLedgerAsync();
        Assert.Equal((23L, 0L, 7L), (pool.Spent, pool.Held, pool.Available));

        // An application's type lives in the same space.
        var sales = new CausalSpaceClient(await cluster.ConnectAsync(1), "sales");
        await sales.UpdateAsync(highest.Update("price", 90));
        await sales.UpdateAsync(highest.Update("price", 40));
        Assert.Equal(90, highest.StateOf((await sales.ReadAsync(new CrdtQuery("price"))).Result));
    }

    [Fact]
    public async Task A_damaged_disk_does_not_vouch_for_its_earlier_runs()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 2, "quota.max-state-bytes = 1 MiB") { Overrides = _ => Settings }.StartAsync();
        EscrowClient holder = await HolderAsync(cluster, 2);
        await holder.SupplyAsync(30);
        await holder.TopUpAsync();
        var sales = new CausalSpaceClient(await cluster.ConnectAsync(2), "sales") { Node = new NodeId(2) };
        await sales.UpdateAsync(CrdtUpdate.Enable("replicated"), replicas: 2);

        // A quarter of the quota brings a checkpoint, which then holds a sale that nobody else has.
        await cluster.KillAsync(1);
        Assert.Equal(SpendOutcome.Spent, await holder.SpendAsync("a", 3));
        await sales.UpdateAsync(CrdtUpdate.Put("filler", new byte[300_000]));
        await HostCluster.UntilAsync(() => Task.FromResult(Checkpoints().Length > 0));
        await cluster.KillAsync(2);
        await Task.WhenAll(Checkpoints().Select(file => File.WriteAllTextAsync(file, "damaged")));

        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        await HostCluster.UntilAsync(async () => (await sales.ReadAsync(new CrdtQuery("replicated"))).Result.Flag);
        EscrowClient restarted = await HolderAsync(cluster, 2);
        await restarted.RecoverAsync();
        Assert.Equal(20, (await restarted.ReadLedgerAsync()).Available);

        string[] Checkpoints() => Directory.GetFiles(Path.Combine(cluster.DataOf(2), "snapshots"), "*.snapshot");
    }

    private static async Task<EscrowClient> HolderAsync(HostCluster cluster, int node, TimeSpan? ledgerTimeout = null) =>
        new(await cluster.ConnectAsync(), new GroupId(1), "sales", "seats", new NodeId((ulong)node)) { Reserve = 10, LedgerTimeout = ledgerTimeout };

    private sealed class Highest() : Crdt<int, int>("highest")
    {
        public override int Empty => int.MinValue;

        public override int Delta(int state, int update, Dot dot) => update;

        public override int Merge(int state, int other) => Math.Max(state, other);
    }
}
