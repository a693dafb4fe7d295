using ActorPhysics.Client;
using ActorPhysics.Client.Overload;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Server.Import;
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
        await using HostCluster cluster =
            EntityCluster.New(host, (_, machines) => machines.AddEntity<Wallet>("wallet").AddEntity<Scripted>("scripted"), nodes: 1);
        await cluster.StartAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Eventually.Patience);
        Task AddAsync() => entities.Get<Wallet>("a").AskAsync(new Add(1));

        CallWatch[] watches =
        [
            await WatchAsync(AddAsync),
            await WatchAsync(() => entities.States<WalletState>("wallet").ListAsync()),
            await WatchAsync(() => entities.TransactAsync(transaction => transaction.Get<Wallet>("a").AskAsync(new Add(1)))),
        ];

        Assert.All(watches, watch => Assert.True(watch is { Waited: not null, LaneKey: "" }));
        Assert.Equal([(false, true), (true, false), (false, true)], watches.Select(watch => (watch.HasQueried, watch.HasCommanded)));

        var gate = new TaskCompletionSource();
        HashSet<string> heard = [];
        List<Task> calls = [];
        await WatchAsync(() => Eventually.HoldsAsync(() =>
        {
            CallWatch.Current!.Listen(key => heard.Add(key));
            calls.Add(entities.Get<Scripted>("slow").AskAsync(Scripted.Async(_ => gate.Task)));
            return Task.FromResult(heard.Count > 1);
        }));
        gate.SetResult();
        await Task.WhenAll(calls);
        Assert.Equal(["", "scripted/slow"], heard.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Calls_beyond_the_room_of_their_entity_wait_unsent_and_each_other_one_counts_once()
    {
        await using HostCluster cluster = EntityCluster.New(Host.Standalone, (_, machines) => machines.AddEntity<Scripted>("scripted"), nodes: 1);
        await cluster.StartAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Eventually.Patience);
        var gate = new TaskCompletionSource();
        Task AddAsync(EntityClient client) => client.Get<Scripted>("a").AskAsync(Scripted.Async(async self =>
        {
            await gate.Task;
            self.Data.Cents++;
        }));

        Task[] calls = [.. Enumerable.Range(0, 600).Select(_ => AddAsync(entities))];
        Exception late = await Assert.ThrowsAsync<RequestTimedOutException>(() => AddAsync(entities.WithTimeout(TimeSpan.FromMilliseconds(1))));
        gate.SetResult();
        await Task.WhenAll(calls);

        Assert.Contains("was not sent", late.Message, StringComparison.Ordinal);
        Assert.Equal(calls.Length, (await entities.States<WalletState>().GetAsync("a"))!.Cents);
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
