using ActorPhysics.Entities;
using ActorPhysics.Simulation.Processes;

namespace ActorPhysics.Simulation.Tests.Trips;

/// <summary>Node 0 has missed a change when its transaction reads.</summary>
public sealed class UnconfirmedReadTests
{
    private const int Stale = 1;
    private const int Current = 10;

    [Fact]
    public void A_change_does_not_rest_on_a_deposed_leaders_state() =>
        Assert.Equal(Current + 1, RunAtDeposedLeader((transaction, purse, _) => transaction.AddAsync(purse, 1)));

    [Fact]
    public void A_body_that_only_reads_does_not_return_a_deposed_leaders_state() =>
        Assert.Equal(Current, RunAtDeposedLeader((_, _, coins) => Task.FromResult(coins)));

    [Theory]
    [InlineData(null)]
    [InlineData("key")]
    public void A_refusal_does_not_rest_on_a_deposed_leaders_state(string? key) =>
        Assert.Equal(0, RunAtDeposedLeader((transaction, purse, _) => transaction.AddAsync(purse, -Current), key));

    [Theory]
    [InlineData(typeof(InvalidOperationException))]
    [InlineData(typeof(OperationCanceledException))]
    public void An_exception_does_not_rest_on_a_deposed_leaders_state(Type exception) => Assert.Equal(
        Current,
        RunAtDeposedLeader((_, _, coins) => coins == Stale ? throw (Exception)Activator.CreateInstance(exception)! : Task.FromResult(coins)));

    [Fact]
    public void A_result_is_not_too_large_to_store_because_of_a_deposed_leaders_state() =>
        Assert.Equal("x", RunAtDeposedLeader((_, _, coins) => Task.FromResult(new string('x', coins == Stale ? 300_000 : 1)), "key"));

    [Fact]
    public void A_second_attempt_reads_only_confirmed_state() => TransactionPlots.Play(world =>
    {
        string contended = world.NewPurse(shard: 1, coins: 1);
        string purse = world.NewPurse(shard: 0, Stale);
        TaskCompletionSource[] pauses = [new(), new(), new()];
        pauses[2].SetResult();
        List<int> seen = [];
        int runs = 0;
        Task<int> call = world.Begin(() => world.Client.TransactAsync(async transaction =>
        {
            await transaction.AddAsync(contended, 1);
            await pauses[runs++].Task;
            seen.AddRange(runs == 1 ? [] : [await transaction.AddAsync(purse, 0)]);
            return runs;
        }));
        world.Stage.Until(() => runs == 1);
        world.Add(contended, 1);
        world.Stage.Run.Nodes[0].Act(pauses[0].SetResult);
        world.Stage.Until(() => runs == 2);

        DeposeAndChange(world, purse);
        world.Stage.Run.Nodes[0].Act(pauses[1].SetResult);

        Assert.Equal(2, world.Stage.Await(call));
        Assert.Equal([Current], seen);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_repeat_beside_a_stale_replica_gets_the_stored_result_and_runs_no_handler(bool throwsAtOnce) => TransactionPlots.Play(world =>
    {
        world.MoveLeader(shard: 0, node: 1);
        world.FindLeaders();
        string purse = world.NewPurse(shard: 1, coins: 1);
        WithoutFirstNode(world, () => world.Await(() => world.ClientOf(1).TransactAsync("key", "", each => each.AddAsync(purse, 1)), node: 1));
        List<string> reached = [];

        int result = world.Await(() => world.Client.TransactAsync("key", "", async transaction =>
        {
            reached.Add("start");
            int coins = throwsAtOnce ? throw new OperationCanceledException() : await transaction.AddAsync(purse, 1);
            reached.Add("end");
            return coins;
        }));

        Assert.Equal(2, result);
        Assert.Equal(["start"], reached);
        Assert.Equal(2, world.Add(purse, 0));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_stale_replica_does_not_decide_whether_a_unique_value_is_free(bool isTaken) => TransactionPlots.Play(world =>
    {
        world.MoveLeader(shard: 0, node: 1);
        world.FindLeaders();
        EntityRef rival = world.ClientOf(1).Get<Subscriber>(world.NewId(Subscriber.Name, shard: 1));
        var pause = new TaskCompletionSource();
        int runs = 0;
        Task<bool> call = world.Begin(() => world.Client.TransactAsync(async transaction =>
        {
            await transaction.Get<Subscriber>("taker").AskAsync(new Subscribe(Email: null));
            runs++;
            await pause.Task;
            return await transaction.Get<Subscriber>("taker").AskAsync(new Subscribe("anna"));
        }));
        world.Stage.Until(() => runs == 1);

        WithoutFirstNode(world, () =>
        {
            world.Await(() => rival.AskAsync(new Subscribe("anna")), node: 1);
            world.Await(() => rival.AskAsync(new Subscribe(isTaken ? "anna" : null)), node: 1);
        });
        world.Stage.Run.Nodes[0].Act(pause.SetResult);

        Assert.Equal(isTaken ? typeof(RefusedException) : null, Record.Exception(() => world.Stage.Await(call))?.GetType());
        Assert.Equal(isTaken ? 1 : 2, runs);
    });

    /// <param name="rest">Goes on after the body has read a purse, with its id and its coins.</param>
    private static T RunAtDeposedLeader<T>(Func<EntityTransaction, string, int, Task<T>> rest, string? key = null)
    {
        T? result = default;
        TransactionPlots.Play(world =>
        {
            string purse = world.NewPurse(shard: 0, Stale);
            List<int> seen = [];
            async Task<T> BodyAsync(EntityTransaction transaction)
            {
                seen.Add(await transaction.AddAsync(purse, 0));
                return await rest(transaction, purse, seen[^1]);
            }

            DeposeAndChange(world, purse);
            result = world.Await(() => world.Client.TransactAsync(key, "", BodyAsync));
            if (key is not null)
            {
                Assert.Equal(result, world.Await(() => world.Client.TransactAsync(key, "", BodyAsync)));
            }

            Assert.Equal([Stale, Current], seen);
        });
        return result!;
    }

    private static void DeposeAndChange(TripWorld world, string purse) => WithoutFirstNode(world, () =>
    {
        world.Stage.Until(() => world.Stage.Run.LeaderOf(world.GroupOf(0)) is { Node.Index: not 0 });
        world.Add(purse, Current - Stale, node: 1);
    });

    /// <summary>Node 0 is cut off meanwhile, and its clock is so slow that it does not notice.</summary>
    private static void WithoutFirstNode(TripWorld world, Action change)
    {
        world.Settle();
        SimulatedCluster cluster = world.Stage.Run.Cluster;
        cluster.Nodes[0].Drift(partsPerMillion: -950_000);
        foreach (int other in (int[])[1, 2])
        {
            cluster.Network.Cut(0, other);
            cluster.Network.Cut(other, 0);
        }

        change();
        world.Settle();
        cluster.Network.Heal();
        cluster.Nodes[0].Drift(partsPerMillion: 0);
    }
}
