using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

public sealed class TransactionTripTests
{
    // With so many, each shard has one of the receipts or locks.
    private const int Samples = 8;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_transfer_takes_four_trips_with_or_without_a_key(bool hasKey) => TransactionPlots.Play(world =>
    {
        string payer = world.NewPurse(shard: 1, Samples);
        string payee = world.NewPurse(shard: 2, coins: 1);
        double Count(int number) => world.Count(
            () => world.Client.TransactAsync(hasKey ? $"key {number}" : null, "", transaction => transaction.TransferAsync(payer, payee)));

        Assert.Equal(Enumerable.Repeat(4.0, Samples), Enumerable.Range(0, Samples).Select(Count).ToArray());
    });

    [Fact]
    public void Calls_that_are_awaited_together_share_one_trip() => TransactionPlots.Play(world =>
    {
        string[] purses = [.. Enumerable.Range(0, 6).Select(number => world.NewPurse(number % 3, coins: 1))];
        Task BodyAsync(EntityTransaction transaction) => Task.WhenAll(purses.Select(purse => transaction.AddAsync(purse, 1)));

        Assert.Equal(3, world.Count(() => world.Client.TransactAsync(BodyAsync)));
    });

    [Theory]
    [InlineData("anna", null)]
    [InlineData("Anna", "555")]
    public void Taking_unique_values_takes_at_most_four_trips(string email, string? phone) => TransactionPlots.Play(world =>
    {
        double Count(int number) => world.Count(() => world.Client.Get<Subscriber>(world.NewId(Subscriber.Name, shard: 1))
            .AskAsync(new Subscribe($"{email}{number}", phone is null ? null : $"{phone}{number}")));

        Assert.Equal(4, Enumerable.Range(0, Samples).Max(Count));
    });

    [Fact]
    public void A_second_try_on_the_same_version_of_a_lock_confirms_it() => TransactionPlots.Play(world =>
    {
        Task<bool> SubscribeAsync() => world.Client.Get<Subscriber>(world.NewId(Subscriber.Name, shard: 1)).AskAsync(new Subscribe("anna"));
        double CountRefusal() => world.Count(() => Assert.ThrowsAsync<RefusedException>(SubscribeAsync));
        world.Await(SubscribeAsync);

        // A heartbeat tells the followers that the last entry is committed.
        world.Stage.Pass(TimeSpan.FromSeconds(1));

        Assert.Equal([3, 4], [CountRefusal(), CountRefusal()]);
    });

    [Fact]
    public void A_transfer_right_after_another_waits_for_its_locks_and_runs_once() => TransactionPlots.Play(world =>
    {
        string payer = world.NewPurse(shard: 1, Samples);
        string payee = world.NewPurse(shard: 2, coins: 1);
        int runs = 0;

        for (int i = 0; i < Samples; i++)
        {
            world.Await(() => world.Client.TransactAsync(transaction =>
            {
                runs++;
                return transaction.TransferAsync(payer, payee);
            }));
        }

        Assert.Equal(Samples, runs);
    });

    [Fact]
    public void A_repeat_at_once_does_not_start_the_body_on_any_node() => TransactionPlots.Play(world =>
    {
        int runs = 0;
        for (int i = 0; i < 27; i++)
        {
            string purse = world.NewId(Purse.Name, i % 3);
            int Run(int node) => world.Await(() => world.ClientOf(node).TransactAsync(purse, "", BodyAsync), node);
            Task<int> BodyAsync(EntityTransaction transaction)
            {
                runs++;
                return transaction.AddAsync(purse, 1);
            }

            Assert.Equal([1, 1, 1], [Run(node: 0), Run(i / 3 % 3), Run(node: 1)]);
            Assert.Equal(i + 1, runs);
        }
    });
}
