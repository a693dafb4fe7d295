using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

public sealed class ContentionTests
{
    [Fact]
    public void Five_times_the_clients_do_about_as_much_work()
    {
        int few = CountCommits(clients: 4);

        Assert.InRange(CountCommits(clients: 20), few * 8 / 10, int.MaxValue);
    }

    /// <summary>Orders, payments and deliveries of two warehouses, for six simulated seconds.</summary>
    private static int CountCommits(int clients)
    {
        int commits = 0;
        TransactionPlots.Play(world =>
        {
            var random = new Random(1);
            Task[] callers =
                [.. Enumerable.Range(0, clients).Select(each => world.Begin(() => RunAsync(each), each % 3))];
            world.Stage.Pass(TimeSpan.FromSeconds(6));
            Assert.DoesNotContain(callers, caller => caller.IsCompleted);

            async Task RunAsync(int client)
            {
                while (true)
                {
                    await world.ClientOf(client % 3).TransactAsync(DrawBody(random, warehouse: client % 2));
                    commits++;
                }
            }
        });
        return commits;
    }

    private static Func<EntityTransaction, Task> DrawBody(Random random, int warehouse)
    {
        string district = $"district {warehouse}-{random.Next(10)}";
        int customer = random.Next(100);
        string[] stocks = [.. Enumerable.Range(0, 10).Select(_ => $"stock {warehouse}-{random.Next(2000)}")];
        return random.Next(100) switch
        {
            < 48 => OrderAsync,
            < 95 => PayAsync,
            _ => transaction => Task.WhenAll(Enumerable.Range(0, 10).Select(async number =>
            {
                await transaction.AddAsync($"district {warehouse}-{number}", 1);
                await transaction.AddAsync($"customer {customer} of district {warehouse}-{number}", 1);
            })),
        };

        async Task OrderAsync(EntityTransaction transaction)
        {
            int[] counts = await Task.WhenAll(stocks.Prepend(district).Select(id => transaction.AddAsync(id, 1)));
            await transaction.AddAsync($"order {counts[0]} of {district}", 1);
        }

        async Task PayAsync(EntityTransaction transaction)
        {
            await Task.WhenAll(transaction.AddAsync($"warehouse {warehouse}", 1), transaction.AddAsync(district, 1));
            await transaction.AddAsync($"customer {customer} of {district}", 1);
        }
    }
}
