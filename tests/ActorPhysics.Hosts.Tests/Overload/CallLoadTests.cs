using ActorPhysics.Client;
using ActorPhysics.Client.Overload;
using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Hosts.Tests.Entities;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Hosts.Tests.Overload;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class CallLoadTests
{
    [Theory]
    [BothHosts]
    public async Task Admission_sees_calls_reads_and_transactions_and_no_wait_for_a_change(Host host)
    {
        await using HostCluster cluster = await EntityCluster.New(host, nodes: 1).StartAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Eventually.Patience);
        EntityStates<WalletState> wallets = entities.States<WalletState>("wallet");

        CallWatch[] watches =
        [
            await WatchAsync(() => entities.Get<Wallet>("a").AskAsync(new Add(1))),
            await WatchAsync(() => wallets.ListAsync()),
            await WatchAsync(() => entities.TransactAsync(each => each.Get<Wallet>("a").AskAsync(new Add(1)))),
        ];
        Assert.All(watches, watch => Assert.True(watch.TakeActivity()));

        Task poll = Task.CompletedTask;
        CallWatch waiting = await WatchAsync(() =>
        {
            poll = wallets.WaitUntilAsync("a", wallet => wallet.Cents > 2);
            return Eventually.HoldsAsync(() => Task.FromResult(CallWatch.Current!.TakeActivity()));
        });
        await Eventually.HoldsAsync(() => Task.FromResult(!waiting.TakeActivity()));
        await entities.Get<Wallet>("a").AskAsync(new Add(1));
        await poll;
    }

    [Fact]
    public void A_call_that_its_entity_would_not_answer_in_time_is_refused_unsent()
    {
        var clock = new ManualClock();
        var calls = new OpenCalls(clock);
        ByteString key = ByteString.CopyFromUtf8("wallet/hot");
        TimeSpan timeout = TimeSpan.FromSeconds(10);
        OpenCall[] open = [.. Enumerable.Range(0, 100).Select(_ => calls.Add(key, isRead: false, timeout))];
        clock.Advance(TimeSpan.FromSeconds(2));

        // An entity that has answered nothing may be in a failover.
        calls.Add(key, isRead: false, timeout);
        Array.ForEach(open[..10], call => calls.Remove(key, call));

        Assert.Throws<OverloadedException>(() => calls.Add(key, isRead: false, timeout));
        calls.Add(key, isRead: false, timeout: null);
        Array.ForEach(open[10..40], call => calls.Remove(key, call));
        calls.Add(key, isRead: false, timeout);
    }

    [Theory]
    [BothHosts]
    public async Task A_node_tells_its_wait_in_its_replies(Host host)
    {
        await using HostCluster cluster = await EntityCluster.New(host, nodes: 1).StartAsync();
        await using ActorPhysicsClient client = await cluster.ConnectAsync(1);
        TimeSpan wait = TimeSpan.FromMilliseconds(12);

        await Eventually.HoldsAsync(async () =>
        {
            WaitMeter.OfProcess.Note(wait);
            await EntityClient.Remote(client).Get("wallet", "a").AskAsync(new Add(1));
            return WaitMeter.OfProcess.Heard > wait / 2;
        });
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
        var watch = new CallWatch();
        CallWatch.Current = watch;
        await work();
        return watch;
    }
}
