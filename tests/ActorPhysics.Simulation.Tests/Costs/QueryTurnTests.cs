using ActorPhysics.Client.Overload;
using ActorPhysics.Entities;
using ActorPhysics.Simulation.Tests.Trips;
using static ActorPhysics.Testing.Workshop;

namespace ActorPhysics.Simulation.Tests.Costs;

public sealed class QueryTurnTests
{
    [Fact]
    public void A_long_query_reads_in_short_slices_while_it_keeps_others_waiting() => TripWorld.Play(Register, world =>
    {
        const int Count = 1500;
        EntityStates<PartState> parts = world.Client.States<PartState>();
        IEnumerable<PartState> all = Enumerable.Range(1, Count).Select(n => new PartState { Batch = "b", Number = n });
        world.Await(() => parts.CreateAllAsync(all, part => $"{part.Number}"));

        double alone = world.Count(() => SumAsync(new CallWatch()));
        double inTurns = world.Count(() => SumAsync(new CallWatch { KeepsOthersWaiting = true }));

        Assert.InRange(inTurns, 2 * alone, 4 * alone);

        async Task SumAsync(CallWatch watch)
        {
            CallWatch.Current = watch;
            int sum = await parts.Where(part => part.Batch == "b").SumAsync(part => part.Number);
            Assert.Equal(Count * (Count + 1) / 2, sum);
        }
    });
}
