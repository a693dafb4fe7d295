using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

public sealed class PartitionTests
{
    [Fact]
    public void A_transaction_within_a_partition_is_one_entry_and_a_query_asks_one_shard() => Hotel.Play(world =>
    {
        string hotel = world.NewId(Hotel.Name, shard: 1);
        Task FillAsync(EntityTransaction transaction) => Task.WhenAll(Enumerable.Range(1, 30)
            .Select(room => transaction.Get<Room>($"{hotel}:{room}").AskAsync(new SetRoom(room))));
        world.Count(() => world.Client.TransactAsync(FillAsync));
        world.Set($"{world.NewId(Hotel.Name, shard: 1)}:1", price: 99);
        world.Stage.Pass(TimeSpan.FromSeconds(1));

        ulong[] entries = world.EntriesDuring(() => world.Client.TransactAsync(transaction => Task.WhenAll(
            transaction.Get<Hotel>(hotel).AskAsync(new Receive()),
            transaction.Get<Room>($"{hotel}:30").AskAsync(new Receive()))));
        double trips = world.Count(async () => Assert.Equal(
            31, (await world.Rooms(hotel).OrderByDescending(room => room.Price).FirstOrDefaultAsync())?.Value.Price));

        Assert.Equal([0ul, 1, 0], entries);
        Assert.Equal(1, trips);
        Assert.Equal(30, world.Await(() => world.Rooms(hotel).ListAsync()).Items.Count);
        Assert.Equal(30, world.Await(() => world.Rooms(hotel).FindAsync(room => room.Kind, "single")).Items.Count);
        Assert.Equal(
            31, world.Await(() => world.Client.States<RoomState>().Where(room => room.Price > 0).CountAsync()));
    });

    [Theory]
    [InlineData("7-12")]
    [InlineData("7:")]
    [InlineData(":12")]
    public void An_id_must_name_its_partition(string id) => Hotel.Play(world =>
    {
        Assert.Contains("a colon", Assert.Throws<EntityException>(() => world.Client.Get<Room>(id)).Message);
        Assert.Throws<ArgumentException>(() => world.Rooms("7:12"));
        Assert.Throws<InvalidOperationException>(() => world.Client.States<HotelState>().InPartition("7"));
    });

    [Fact]
    public void A_query_sees_the_changes_of_its_transaction() => Hotel.Play(world =>
    {
        string hotel = world.NewId(Hotel.Name, shard: 1);
        Enumerable.Range(1, 4).ToList().ForEach(room => world.Set($"{hotel}:{room}", price: 10 * room));
        EntityStates<RoomState> rooms = world.Rooms(hotel);
        string Names(IEnumerable<string> ids) => string.Concat(ids.Select(id => id.Split(':')[1]));

        string[] seen = world.Await(() => world.Client.TransactAsync(async transaction =>
        {
            await transaction.Get<Room>($"{hotel}:1").AskAsync(new SetRoom(35, Kind: "double"));
            await transaction.Get<Room>($"{hotel}:2").AskAsync(new CloseRoom());
            await transaction.Get<Room>($"{hotel}:5").AskAsync(new SetRoom(50));
            EntityQuery<RoomState> byPrice = rooms.OrderBy(room => room.Price);
            return new[]
            {
                Names((await byPrice.ReadAllAsync().ToListAsync()).Select(room => room.Key)),
                Names([(await byPrice.FirstOrDefaultAsync())!.Value.Key]),
                Names((await rooms.ListAsync(limit: 2)).Items.Keys),
                Names((await rooms.FindAsync(room => room.Kind, "single")).Items.Keys),
                $"{await rooms.Where(room => room.Price > 30).CountAsync()}",
                $"{await byPrice.SumAsync(room => room.Price)}",
            };
        }));

        Assert.Equal(["3145", "3", "13", "345", "3", "155"], seen);
    });

    /// <summary>Each counts the rooms of one hotel, and adds one to the other if there is none.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Two_transactions_cannot_both_miss_the_others_entity(bool isSameHotel) => Hotel.Play(world =>
    {
        string first = world.NewId(Hotel.Name, shard: 1);
        string[] hotels = [first, isSameHotel ? first : world.NewId(Hotel.Name, shard: 2)];
        world.Set($"{world.NewId(Hotel.Name, shard: 1)}:1", price: 1);
        world.Set($"{world.NewId(Hotel.Name, shard: 2)}:1", price: 1);
        world.Stage.Pass(TimeSpan.FromSeconds(1));

        // Each node leads the shard that its transaction reads, so both checks come before the other's write.
        Task<bool> Begin(int side)
        {
            EntityClient client = world.ClientOf(side + 1);
            return world.Begin(() => client.TransactAsync(async transaction =>
            {
                bool isEmpty =
                    (await client.States<RoomState>().InPartition(hotels[side]).ListAsync()).Items.Count == 0;
                await (isEmpty
                    ? transaction.Get<Room>($"{hotels[1 - side]}:{side}").AskAsync(new SetRoom(1))
                    : Task.CompletedTask);
                return isEmpty;
            }), side + 1);
        }

        Task<bool>[] calls = [Begin(0), Begin(1)];

        Assert.Single(calls.Select(world.Stage.Await), isDone => isDone);
    });

    [Fact]
    public void A_transaction_that_only_queries_writes_nothing() => Hotel.Play(world =>
    {
        string hotel = world.NewId(Hotel.Name, shard: 1);
        world.Set($"{hotel}:1", price: 1);
        world.Await(() => world.Client.Get<Hotel>(hotel).AskAsync(new Book([])));
        world.Stage.Pass(TimeSpan.FromSeconds(1));

        Assert.Equal([0ul, 0, 0], world.EntriesDuring(() => world.Client.TransactAsync(
            async _ => Assert.Single((await world.Rooms(hotel).ListAsync()).Items))));
        Assert.Equal([0ul, 0, 0], world.EntriesDuring(
            async () => Assert.Equal(1, await world.Client.Get<Hotel>(hotel).AskAsync(new CountRooms()))));
    });

    [Fact]
    public void A_view_of_a_partition_refuses_the_ids_of_another() => Hotel.Play(world =>
    {
        EntityStates<RoomState> rooms = world.Client.States<RoomState>().InPartition("7");
        Func<Task>[] uses =
        [
            () => rooms.GetAsync("70:1"),
            () => rooms.GetManyAsync(["7:1", "8:1"]),
            () => rooms.CreateAllAsync([new RoomState()], _ => "8:1"),
        ];

        Assert.All(uses, use => Assert.Contains(
            "begin with '7:'", world.Await(() => Assert.ThrowsAsync<ArgumentException>(use)).Message));
        Assert.Null(world.Await(() => rooms.GetAsync("7:1")));
    });

    [Fact]
    public void A_transaction_that_is_too_wide_is_refused_at_once() => Hotel.Play(world =>
    {
        EntityException refusal =
            world.Await(() => Assert.ThrowsAsync<EntityException>(() => world.Client.TransactAsync(
            _ => world.Client.States<PurseState>().GetManyAsync(Enumerable.Range(0, 10_001).Select(id => $"{id}")))));

        Assert.Equal(EntityFailure.TooLarge, refusal.Failure);
    });
}
