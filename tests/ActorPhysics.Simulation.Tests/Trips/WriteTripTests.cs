using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

public sealed class WriteTripTests
{
    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 2)]
    public void A_write_takes_one_trip_to_a_quorum_and_one_to_a_leader_elsewhere(int shard, double trips) =>
        TripWorld.Play(machines => machines.AddEntity<Purse>(Purse.Name), world =>
        {
            EntityRef purse = world.Client.Get<Purse>(world.NewId(Purse.Name, shard));
            world.Await(() => purse.AskAsync(new AddCoins(1)));

            Assert.Equal(trips, world.Count(() => purse.AskAsync(new AddCoins(1))));
        });
}
