using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

public sealed class SnapshotTests
{
    [Fact]
    public void A_sum_of_still_shards_takes_two_trips_and_writes_nothing() => TransactionPlots.Play(world =>
    {
        ulong[] before = [.. Enumerable.Range(0, 3).Select(world.EntriesOf)];

        Assert.Equal(2, world.Count(async () => Assert.Equal(9, await SumAsync(world.Client.States<PurseState>()))));
        Assert.Equal(before, Enumerable.Range(0, 3).Select(world.EntriesOf));
    });

    [Fact]
    public void A_slow_sum_shows_no_half_of_a_transfer() => TransactionPlots.Play(world =>
    {
        string payer = world.NewPurse(shard: 1, coins: 1000);
        string[] payees = [.. Enumerable.Range(0, 20).Select(number => world.NewPurse(number % 3, coins: 1))];

        // At this pace it outlasts the ten seconds for which the shards keep every moment.
        Task<int> sum = world.Begin(
            () => world.Client.States<PurseState>().Scan(_ => true, statesPerSecond: 4).SumAsync(each => each.Coins));
        for (int i = 0; !sum.IsCompleted; i++)
        {
            world.Await(() => world.Client.TransactAsync(each => each.TransferAsync(payer, payees[i % 20])));
            world.Stage.Pass(TimeSpan.FromMilliseconds(200));
        }

        Assert.Equal(1029, world.Stage.Await(sum));
    });

    [Fact]
    public void A_snapshot_lasts_while_it_is_read_and_then_says_that_it_has_ended() => TransactionPlots.Play(world =>
    {
        string[] ids = [.. Enumerable.Range(0, 3).Select(shard => world.NewPurse(shard, coins: 1))];
        EntityStates<PurseState> purses = world.Await(() => world.Client.SnapshotAsync()).States<PurseState>();
        void Pass()
        {
            Array.ForEach(ids, id => world.Add(id, 1));
            world.Stage.Pass(TimeSpan.FromSeconds(4));
        }

        for (int i = 0; i < 6; i++)
        {
            Pass();
            Assert.Equal(1, world.Await(() => purses.GetAsync(ids[0]))!.Coins);
        }

        Assert.Equal(12, world.Await(() => SumAsync(purses)));
        Assert.Equal(12, world.Await(() => purses.ListAsync()).Items.Values.Sum(purse => purse.Coins));
        Assert.Throws<InvalidOperationException>(() => purses.WatchAllAsync());

        for (int i = 0; i < 6; i++)
        {
            Pass();
        }

        EntityException ended = world.Await(() => Assert.ThrowsAsync<EntityException>(() => SumAsync(purses)));
        Assert.Equal(EntityFailure.Cliff, ended.Failure);
    });

    [Fact]
    public void A_scan_is_sorted_without_an_index() => TransactionPlots.Play(world =>
    {
        int[] coins = [30, 50, 20, 50, 40];
        string[] ids = [.. coins.Select((amount, number) => world.NewPurse(number % 3, amount))];
        EntityStates<PurseState> purses = world.Client.States<PurseState>();
        EntityQuery<PurseState> query = purses.Scan(purse => purse.Coins > 1).OrderByDescending(purse => purse.Coins);

        List<KeyValuePair<string, PurseState>> all = world.Await(() => query.ReadAllAsync().ToListAsync().AsTask());
        EntityPage<PurseState> first = world.Await(() => query.ReadAsync(limit: 1));

        // It moves ahead of the reader, and does not come again.
        world.Add(all[0].Key, -25);
        EntityPage<PurseState> rest = world.Await(() => query.ReadAsync(first.Next, limit: 4));

        Assert.Equal(coins.OrderDescending(), all.Select(each => each.Value.Coins));
        Assert.Equal(all.Select(each => each.Key), first.Items.Keys.Concat(rest.Items.Keys));
        Assert.Null(rest.Next);
        Assert.Equal(ids[2], world.Await(() => query.OrderBy(purse => purse.Coins).FirstOrDefaultAsync())?.Key);
        Assert.Null(world.Await(() => purses.Scan(_ => false).FirstOrDefaultAsync()));
    });

    private static Task<int> SumAsync(EntityStates<PurseState> purses) =>
        purses.Scan(_ => true).SumAsync(purse => purse.Coins);
}
