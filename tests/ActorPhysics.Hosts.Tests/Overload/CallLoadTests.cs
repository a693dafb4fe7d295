using ActorPhysics.Cli.Entities;
using ActorPhysics.Client.Overload;
using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Entities;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Hosts.Tests.Overload;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class CallLoadTests
{
    [Theory]
    [BothHosts]
    public async Task Admission_sees_calls_reads_transactions_and_crowds(Host host)
    {
        await using HostCluster cluster = EntityCluster.New(host, nodes: 1);
        await cluster.StartAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Eventually.Patience);
        Task AddAsync() => entities.Get<Wallet>("a").AskAsync(new Add(1));

        CallWatch[] watches =
        [
            await WatchAsync(AddAsync),
            await WatchAsync(() => entities.States<WalletState>("wallet").ListAsync()),
            await WatchAsync(() => entities.TransactAsync(transaction => transaction.Get<Wallet>("a").AskAsync(new Add(1)))),
        ];

        Assert.All(watches, watch => Assert.True(watch is { Waited: not null, CrowdedKey: "" }));
        await Eventually.HoldsAsync(async () =>
            (await WatchAsync(() => Task.WhenAll(Enumerable.Range(0, 100).Select(_ => AddAsync())))).CrowdedKey == "wallet/a");
    }

    [Theory]
    [InlineData(Host.Standalone, true)]
    [InlineData(Host.Akka, false)]
    public async Task An_import_yields_to_clients_and_not_to_itself(Host host, bool onlyReads)
    {
        await using HostCluster cluster = EntityCluster.New(host, nodes: 1);
        await cluster.StartAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Eventually.Patience);
        var repairer = new EntityRepairer(await cluster.ConnectAsync(1), new Repair(), ignoresVersions: true);
        var line = EntityLine.Read("""{"type":"wallet","id":"imported","state":{"cents":1}}"""u8.ToArray());
        await entities.States<WalletState>("wallet").ListAsync();

        await repairer.RepairAsync(line, CancellationToken.None);
        await repairer.RepairAsync(line, CancellationToken.None);
        Assert.False(repairer.Pace.Yields);

        await Eventually.HoldsAsync(async () =>
        {
            Task asked = onlyReads ? entities.States<WalletState>("wallet").GetAsync("a") : entities.Get<Wallet>("a").AskAsync(new Add(1));
            await Task.WhenAll(asked, repairer.RepairAsync(line, CancellationToken.None));
            return repairer.Pace.Yields;
        });
    }

    private static async Task<CallWatch> WatchAsync(Func<Task> work)
    {
        var watch = new CallWatch(TimeProvider.System);
        CallWatch.Current = watch;
        await work();
        return watch;
    }
}
