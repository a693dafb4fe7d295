using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

/// <summary>What the tests of partitions do in a <see cref="TripWorld"/>.</summary>
internal static class HotelPlots
{
    public static EntityStates<RoomState> Rooms(this TripWorld world, string hotel) =>
        world.Client.States<RoomState>().InPartition(hotel);

    public static void Set(this TripWorld world, string room, int price, string? guest = null) =>
        world.Count(() => world.Client.Get<Room>(room).AskAsync(new SetRoom(price, guest)));

    public static int? PriceOf(this TripWorld world, string room) =>
        world.Await(() => world.Client.States<RoomState>().GetAsync(room))?.Price;

    /// <summary>How many entries each shard's log gains.</summary>
    public static ulong[] EntriesDuring(this TripWorld world, Func<Task> call)
    {
        world.Settle();
        ulong[] before = [.. Enumerable.Range(0, 3).Select(world.EntriesOf)];
        world.Count(call);
        world.Settle();
        return [.. before.Select((count, shard) => world.EntriesOf(shard) - count)];
    }

    /// <summary>Runs callers on all nodes at once, and throws what one of them throws.</summary>
    public static void Race(this TripWorld world, int callers, int rounds, Func<EntityClient, int, Task> call)
    {
        async Task RepeatAsync(int caller)
        {
            for (int round = 0; round < rounds; round++)
            {
                await call(world.ClientOf(caller % 3), caller);
            }
        }

        Task[] all =
            [.. Enumerable.Range(0, callers).Select(caller => world.Begin(() => RepeatAsync(caller), caller % 3))];
        world.Stage.Until(() => all.All(each => each.IsCompleted));
        Assert.All(all, each => each.GetAwaiter().GetResult());
    }
}
