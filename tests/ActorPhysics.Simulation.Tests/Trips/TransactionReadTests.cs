using ActorPhysics.Client;
using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

public sealed class TransactionReadTests
{
    [Fact]
    public void A_get_sees_the_transactions_changes_and_its_entity_is_checked() => TransactionPlots.Play(world =>
    {
        string changed = world.NewPurse(shard: 1, coins: 1);
        string read = world.NewPurse(shard: 2, coins: 1);
        EntityStates<PurseState> purses = world.Client.States<PurseState>();
        TaskCompletionSource pause = new();
        List<(int, int)> seen = [];
        Task call = world.Begin(() => world.Client.TransactAsync(async transaction =>
        {
            await transaction.AddAsync(changed, 5);
            seen.Add(((await purses.GetAsync(changed))!.Coins, (await purses.GetAsync(read))!.Coins));
            await pause.Task;
        }));
        world.Stage.Until(() => seen.Count == 1);

        world.Add(read, 1);
        world.Stage.Run.Nodes[0].Act(pause.SetResult);
        world.Stage.Until(() => call.IsCompleted);

        Assert.Equal([(6, 1), (6, 2)], seen);
        Assert.Equal(6, world.Add(changed, 0));
    });

    [Fact]
    public void Other_reads_are_refused_in_a_body() => TransactionPlots.Play(world =>
    {
        string purse = world.NewPurse(shard: 1, coins: 1);
        EntityStates<PurseState> purses = world.Client.States<PurseState>();
        EntitySnapshot snapshot = world.Await(() => world.Client.SnapshotAsync());
        Func<Task>[] reads =
        [
            () => purses.ListAsync(),
            () => purses.Scan(_ => true).CountAsync(),
            () => purses.Scan(_ => true).FirstOrDefaultAsync(),
            () => world.Client.SnapshotAsync(),
            () => snapshot.States<PurseState>().GetAsync(purse),
            () => world.ClientOf(1).States<PurseState>().GetAsync(purse),
        ];

        Assert.All(reads, read => Assert.Contains("cannot be part of a transaction", world.Await(
            () => Assert.ThrowsAsync<InvalidOperationException>(() => world.Client.TransactAsync(async transaction =>
            {
                await transaction.AddAsync(purse, 1);
                await read();
            }))).Message));
        Assert.Equal(1, world.Add(purse, 0));
    });

    [Fact]
    public void A_timeout_names_the_entity_and_who_held_it() => TransactionPlots.Play(world =>
    {
        string[] purses = [world.NewPurse(shard: 1, coins: 1), world.NewPurse(shard: 2, coins: 1)];
        (Task Call, TaskCompletionSource Pause) Begin(string name, int node, int timeoutMs)
        {
            TaskCompletionSource[] pauses = [new(), new()];
            int runs = 0;
            EntityClient client = world.ClientOf(node).WithTimeout(TimeSpan.FromMilliseconds(timeoutMs));
            Task call = world.Begin(() => client.TransactAsync(async transaction =>
            {
                transaction.Name = name;
                await Task.WhenAll(purses.Select(purse => transaction.AddAsync(purse, 1)));
                await pauses[runs++].Task;
            }), node);
            world.Stage.Until(() => runs == 1);
            return (call, pauses[0]);
        }

        (_, TaskCompletionSource slow) = Begin("stocktaking", node: 1, timeoutMs: 5000);
        (Task call, TaskCompletionSource quick) = Begin("sale", node: 0, timeoutMs: 600);
        world.Add(purses[1], 1);
        world.Stage.Run.Nodes[1].Act(slow.SetResult);
        world.Settle();
        world.Stage.Run.Nodes[0].Act(quick.SetResult);
        world.Stage.Until(() => call.IsCompleted);

        string message = Assert.IsType<RequestTimedOutException>(call.Exception?.InnerException).Message;
        string first = $"purse/{purses.Min(StringComparer.Ordinal)}";
        Assert.Contains($"attempt 2 of 'sale'. It was waiting for '{first}'.", message);
        Assert.Contains($"'{first}' was held by the transaction 'stocktaking'.", message);
    });
}
