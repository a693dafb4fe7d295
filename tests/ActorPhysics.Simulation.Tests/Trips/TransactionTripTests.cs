using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

public sealed class TransactionTripTests
{
    // With so many, each shard has one of the receipts or locks.
    private const int Samples = 8;

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 3)]
    public void A_transfer_takes_only_the_trips_of_its_commit_and_its_key(bool hasKey, double trips) =>
        TransactionPlots.Play(world =>
    {
        (string Payer, string Payee)[] pairs =
            [.. Enumerable.Range(0, Samples + 1)
                .Select(_ => (world.NewPurse(shard: 1, coins: 1), world.NewPurse(shard: 2, coins: 1)))];

        // A heartbeat tells the followers that the last entry is committed.
        world.Stage.Pass(TimeSpan.FromSeconds(1));

        double Count(int number) => world.Count(() => world.Client.TransactAsync(
            hasKey ? $"key {number}" : null, "", transaction =>
                transaction.TransferAsync(pairs[number].Payer, pairs[number].Payee)));

        Assert.Equal(4, Count(Samples));
        Assert.Equal(Enumerable.Repeat(trips, Samples), Enumerable.Range(0, Samples).Select(Count).ToArray());
    });

    [Fact]
    public void Loads_from_own_replicas_do_not_starve_a_wide_transaction() => TransactionPlots.Play(world =>
    {
        string[] purses = [.. Enumerable.Range(0, 300).Select(number => world.NewPurse(number % 3, coins: 1))];
        int next = 0;
        bool hasEnded = false;

        async Task RepeatAsync(EntityClient client)
        {
            while (!hasEnded)
            {
                string purse = purses[next++ % purses.Length];
                await client.TransactAsync(transaction => transaction.AddAsync(purse, 1));
            }
        }

        Task[] narrow =
            [.. Enumerable.Range(0, 3).Select(node => world.Begin(() => RepeatAsync(world.ClientOf(node)), node))];
        world.Count(() => world.Client.TransactAsync(async transaction =>
        {
            await Task.WhenAll(purses.Select(purse => transaction.AddAsync(purse, 1)));
            await world.Client.States<PurseState>().GetAsync("slow");
        }));
        hasEnded = true;
        world.Stage.Until(() => narrow.All(each => each.IsCompleted));

        Assert.Equal(600 + next, world.Await(() => world.Client.States<PurseState>().GetManyAsync(purses))
            .Values.Sum(purse => purse.Coins));
    });

    [Fact]
    public void Calls_that_are_awaited_together_share_one_trip() => TransactionPlots.Play(world =>
    {
        string[] purses = [.. Enumerable.Range(0, 6).Select(number => world.NewPurse(number % 3, coins: 1))];
        Task BodyAsync(EntityTransaction transaction) => Task.WhenAll(purses.Select(purse => transaction.AddAsync(purse, 1)));

        Assert.Equal(3, world.Count(() => world.Client.TransactAsync(BodyAsync)));
    });

    [Fact]
    public void A_transaction_that_only_reads_writes_nothing() => TransactionPlots.Play(world =>
    {
        string[] purses = [.. Enumerable.Range(0, 3).Select(shard => world.NewPurse(shard, coins: 1))];
        world.Settle();
        ulong[] before = [.. Enumerable.Range(0, 3).Select(world.EntriesOf)];
        Task BodyAsync(EntityTransaction transaction) =>
            Task.WhenAll(purses.Select(purse => transaction.AddAsync(purse, 0)));

        Assert.Equal(2, world.Count(() => world.Client.TransactAsync(BodyAsync)));

        world.Settle();
        Assert.Equal(before, Enumerable.Range(0, 3).Select(world.EntriesOf));
    });

    [Fact]
    public void A_second_attempt_takes_its_holds_together() => TransactionPlots.Play(world =>
    {
        double CountSecondAttempt(int width)
        {
            string[] purses = [.. Enumerable.Range(0, width).Select(number => world.NewPurse(number % 3, coins: 1))];
            TaskCompletionSource pause = new();
            int runs = 0;
            Task call = world.Begin(() => world.Client.TransactAsync(async transaction =>
            {
                await Task.WhenAll(purses.Select(purse => transaction.AddAsync(purse, 1)));
                runs++;
                await pause.Task;
            }));
            world.Stage.Until(() => runs == 1);
            world.Add(purses[0], 1);

            double trips = world.Count(() =>
            {
                pause.SetResult();
                return call;
            });
            Assert.Equal(2, runs);
            return trips;
        }

        Assert.InRange(CountSecondAttempt(width: 60), 0, 2 * CountSecondAttempt(width: 3));
    });

    [Fact]
    public void Wide_and_narrow_transactions_on_the_same_entities_all_end() => TransactionPlots.Play(world =>
    {
        string[] purses = [.. Enumerable.Range(0, 12).Select(number => world.NewPurse(number % 3, coins: 1))];
        async Task RepeatAsync(int node, string[] wanted)
        {
            for (int i = 0; i < 8; i++)
            {
                await world.ClientOf(node).TransactAsync(
                    transaction => Task.WhenAll(wanted.Select(purse => transaction.AddAsync(purse, 1))));
            }
        }

        Task[] callers =
        [
            .. Enumerable.Range(0, 3).Select(node => world.Begin(() => RepeatAsync(node, purses), node)),
            .. Enumerable.Range(0, 6).Select(pair => world.Begin(
                () => RepeatAsync(pair % 3, [purses[pair], purses[11 - pair]]), pair % 3)),
        ];
        world.Stage.Until(() => callers.All(caller => caller.IsCompleted));

        Assert.All(callers, caller => caller.GetAwaiter().GetResult());
        Assert.All(purses, purse => Assert.Equal(1 + (4 * 8), world.Add(purse, 0)));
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
