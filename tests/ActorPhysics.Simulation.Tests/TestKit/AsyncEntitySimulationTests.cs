using ActorPhysics.Entities;
using ActorPhysics.Simulation.TestKit;

namespace ActorPhysics.Simulation.Tests.TestKit;

public sealed class AsyncEntitySimulationTests
{
    [Fact]
    public void Async_handlers_in_calls_and_transactions_stay_on_the_simulations_thread() =>
        Assert.True(EntitySimulation.Run(1, 2, () => Shop(isAwaited: true)).Answered > 0);

    [Fact]
    public void A_stray_task_fails_the_test_and_the_seed_replays()
    {
        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(() => EntitySimulation.Run(1, 1, () => Shop(isAwaited: false)));
        SimulationFailedException again = Assert.Throws<SimulationFailedException>(() => EntitySimulation.Run(1, 1, () => Shop(isAwaited: false)));

        Assert.Contains("ForEach(async", Assert.IsType<EntityException>(failure.InnerException).Message, StringComparison.Ordinal);
        Assert.Equal(failure.Result.TraceHash, again.Result.TraceHash);
    }

    private static EntitySimulation Shop(bool isAwaited) => new()
    {
        Register = machines => machines.AddEntity<Basket>("basket"),
        Workload = async (entities, random) =>
        {
            string id = $"b{random.Below(8)}";
            await entities.Get<Basket>(id).AskAsync(new Price(isAwaited));
            await entities.TransactAsync(async transaction =>
            {
                EntityRef basket = transaction.Get<Basket>(id);
                await Task.WhenAll(basket.AskAsync(new Price(isAwaited)), basket.AskAsync(new Price(isAwaited)));
            });
        },
        Check = async entities => Assert.All((await entities.States<Total>().ListAsync()).Items.Values, total => Assert.Equal(0, total.Cents % 7)),
    };

    public sealed record Price(bool IsAwaited);

    public sealed class Total
    {
        public int Cents { get; set; }
    }

    public sealed class Basket(TimeProvider time) : Entity<Total>
    {
        public async Task Handle(Price price)
        {
            await Task.WhenAll(AddAsync(3), AddAsync(4));
            if (!price.IsAwaited)
            {
                AddLater();
            }
        }

        private async void AddLater() => await AddAsync(1);

        private async Task AddAsync(int cents)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(cents), time);
            State.Cents += cents;
        }
    }
}
