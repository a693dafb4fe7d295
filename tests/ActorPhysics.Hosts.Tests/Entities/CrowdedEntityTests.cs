using ActorPhysics.Core.Space;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Watches;
using ActorPhysics.Testing;
using Google.Protobuf;

namespace ActorPhysics.Hosts.Tests.Entities;

/// <summary>Many transactions on one entity, and many watches beside one that changes.</summary>
[Collection(nameof(SharedClusters))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class CrowdedEntityTests(SharedClusters clusters)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    [Theory]
    [BothHosts]
    public Task Transactions_on_one_entity_share_commits_and_each_takes_effect_once(Host host) => SellOutAsync(host, "small-stock", stock: 30);

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public Task Hundreds_of_contending_transactions_each_take_effect_once(Host host) => SellOutAsync(host, "large-stock", stock: 300);

    [Fact]
    public async Task A_body_that_hangs_at_a_hot_entity_holds_back_no_other()
    {
        await using HostCluster cluster = await EntityCluster.New(Host.Standalone, nodes: 1).StartAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Timeout.InfiniteTimeSpan);
        entities.Caller.Lane.HotKeys.AbortsUntilHot = 0;
        var hasTurn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var goesOn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<long> slow = entities.TransactAsync(async transaction =>
        {
            long cents = await transaction.Get<Wallet>("hot").AskAsync(new Add(10));
            hasTurn.TrySetResult();
            await goesOn.Task;
            return cents;
        });
        await hasTurn.Task;

        Assert.Equal(1, await entities.TransactAsync(async transaction => await transaction.Get<Wallet>("hot").AskAsync(new Add(1))));

        goesOn.SetResult();
        Assert.Equal(11, await slow);
    }

    [Fact]
    public async Task A_transaction_that_meets_a_full_queue_fails_no_other_of_its_round()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, "effects { max-backlog = 1, timeout = 5 m }")
        {
            Machines = (_, machines) => machines.AddEntity<Wallet>("wallet"),
            Effects = (_, effects) => effects.AddService<Charge, Receipt>("card", (_, _, _) => new TaskCompletionSource<Receipt>().Task),
        }.StartAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Patience);
        entities.Caller.Lane.HotKeys.AbortsUntilHot = 0;
        await cluster.UntilEntitiesAreCurrentAsync();
        await entities.Get<Wallet>("payer").AskAsync(new Pay("visa"));
        using var stop = new CancellationTokenSource();

        Task stuck = AskAsync("payer", new Pay("visa"), stop.Token);
        await Task.WhenAll(Enumerable.Range(0, 8).Select(id => AskAsync($"other-{id}", new Note("hello"), stop.Token)));

        Assert.False(stuck.IsCompleted);
        await stop.CancelAsync();
        await stuck.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        Task AskAsync(string id, object message, CancellationToken cancellation) => entities.TransactAsync(
            async transaction => await transaction.Get<Wallet>(id).AskAsync(message, cancellation: cancellation), cancellation);
    }

    [Theory]
    [BothHosts]
    public async Task A_change_wakes_only_its_own_watches(Host host)
    {
        HostCluster cluster = await clusters.OfAsync(host);
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Patience);
        using var stop = new CancellationTokenSource(Patience);
        EntityStates<WalletState> wallets = entities.States<WalletState>();
        Task<EntityChange<WalletState>>[] idle =
            [.. Enumerable.Range(0, 200).Select(id => wallets.WatchAsync($"idle-{id}", cancellation: stop.Token).FirstAsync(stop.Token).AsTask())];
        Task<EntityChange<WalletState>> byPrefix = wallets.WatchAllAsync("idle-19", cancellation: stop.Token).FirstAsync(stop.Token).AsTask();
        (Interest unconcerned, _) = await entities.Caller.NotifierOf(ByteString.CopyFromUtf8("wallet/"), KeyRange.All)
            .SubscribeAsync(ByteString.CopyFromUtf8("wallet/idle-1"), isPrefix: false, stop.Token);

        await entities.Get<Wallet>("idle-190").AskAsync(new Add(7), cancellation: stop.Token);

        Assert.Equal((7, "idle-190"), ((await idle[190]).State!.Cents, (await byPrefix).Id));
        Assert.False(unconcerned.Woken is { IsCompleted: true } woken && !(await woken).HasNotifierEnded);
        Assert.Equal(1, idle.Count(watch => watch.IsCompleted));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(idle));
    }

    private async Task SellOutAsync(Host host, string shelf, int stock)
    {
        HostCluster cluster = await clusters.OfAsync(host);
        EntityClient[] nodes = [.. Enumerable.Range(1, 2).Select(node => cluster.EntitiesOf(node).WithTimeout(4 * Patience))];
        await nodes[0].Get<Wallet>(shelf).AskAsync(new Fill(StateBytes: 3000, ReplyBytes: 0));
        await nodes[0].Get<Wallet>(shelf).AskAsync(new Add(stock));
        await using IAsyncEnumerator<EntityChange<WalletState>> watch = nodes[1].States<WalletState>().WatchAsync(shelf).GetAsyncEnumerator();
        await watch.MoveNextAsync().AsTask().WaitAsync(Patience);

        long?[] left = await Task.WhenAll(Enumerable.Range(0, stock + 20).Select(BuyAsync));

        Assert.Equal(Enumerable.Range(0, stock).Select(each => (long)each), left.OfType<long>().Order());
        EntityPage<WalletState> buyers = await nodes[0].States<WalletState>().ListAsync($"{shelf}-buyer-", limit: 1000);
        Assert.Equal(stock, buyers.Items.Values.Sum(buyer => buyer.Cents));
        for (long expected = stock - 1; expected >= 0; expected--)
        {
            await watch.MoveNextAsync().AsTask().WaitAsync(Patience);
            Assert.Equal(expected, watch.Current.State!.Cents);
        }

        async Task<long?> BuyAsync(int number)
        {
            try
            {
                // Each buyer is in several transactions at once, and every other one has a key.
                return await nodes[number % 2].TransactAsync(number % 4 < 2 ? $"{shelf}-{number}" : null, number, async transaction =>
                {
                    await transaction.Get<Wallet>($"{shelf}-buyer-{number % (stock / 3)}").AskAsync(new Add(1));
                    return await transaction.Get<Wallet>(shelf).AskAsync(new Add(-1));
                });
            }
            catch (RefusedException)
            {
                return null;
            }
        }
    }
}
