using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

/// <summary>What the tests of transactions do in a <see cref="TripWorld"/>.</summary>
internal static class TransactionPlots
{
    /// <summary>Plays the plot once every node's client knows every leader.</summary>
    public static void Play(Action<TripWorld> plot) =>
        TripWorld.Play(machines => machines.AddEntity<Purse>(Purse.Name).AddEntity<Subscriber>(Subscriber.Name), world =>
        {
            world.FindLeaders();
            plot(world);
        });

    public static void FindLeaders(this TripWorld world)
    {
        foreach ((int node, int shard) in from node in Enumerable.Range(0, 3) from shard in Enumerable.Range(0, 3) select (node, shard))
        {
            world.Add(world.NewId(Purse.Name, shard), coins: 1, node);
        }

        world.Settle();
    }

    public static string NewPurse(this TripWorld world, int shard, int coins)
    {
        string id = world.NewId(Purse.Name, shard);
        world.Add(id, coins);
        return id;
    }

    public static int Add(this TripWorld world, string purse, int coins, int node = 0) =>
        world.Await(() => world.ClientOf(node).Get<Purse>(purse).AskAsync(new AddCoins(coins)), node);

    public static Task<int> AddAsync(this EntityTransaction transaction, string purse, int coins) =>
        transaction.Get<Purse>(purse).AskAsync(new AddCoins(coins));

    /// <summary>Moves one coin, and returns how many the payer has left.</summary>
    public static async Task<int> TransferAsync(this EntityTransaction transaction, string payer, string payee)
    {
        int left = await transaction.AddAsync(payer, -1);
        await transaction.AddAsync(payee, 1);
        return left;
    }
}
