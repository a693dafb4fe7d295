using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

public sealed class HandlerTransactionTests
{
    [Fact]
    public void Calls_within_a_partition_share_one_entry_with_the_key() => Hotel.Play(world =>
    {
        string hotel = world.NewId(Hotel.Name, shard: 1);
        Task<int> BookAsync(string key) => world.Client.Get<Hotel>(hotel).AskAsync(new Book(["1", "2", "3"]), key);
        world.Await(() => BookAsync("first"));
        world.Stage.Pass(TimeSpan.FromSeconds(1));

        Assert.Equal([0ul, 1, 0], world.EntriesDuring(() => BookAsync("second")));
        Assert.Equal(2, world.Count(() => BookAsync("third")));
        Assert.Equal(2, world.Await(() => BookAsync("second")));
        Assert.Equal(3, world.PriceOf($"{hotel}:3"));
    });

    [Fact]
    public void Waiting_calls_share_an_entry_and_a_refused_one_leaves_nothing() => Hotel.Play(world =>
    {
        string hotel = world.NewId(Hotel.Name, shard: 1);
        EntityRef desk = world.Client.Get<Hotel>(hotel);
        world.Await(() => desk.AskAsync(new Book(["1"])));

        ulong[] entries = world.EntriesDuring(() => Task.WhenAll(Enumerable.Range(0, 20).Select(
            call => desk.AskOrRefusalAsync(new Book(["1", $"own{call}"], RefusesAfterwards: call % 2 == 1)))));

        Assert.InRange(entries[1], 1ul, 3ul);
        Assert.Equal(11, world.PriceOf($"{hotel}:1"));
        Assert.Equal(11, world.Await(() => desk.AskAsync(new CountRooms())));
    });

    [Fact]
    public void A_refusal_takes_back_the_handlers_calls_in_a_transaction_that_goes_on() => Hotel.Play(world =>
    {
        string hotel = world.NewId(Hotel.Name, shard: 1);

        world.Count(() => world.Client.TransactAsync(async transaction =>
        {
            EntityRef desk = transaction.Get<Hotel>(hotel);
            await desk.AskAsync(new Book(["1"]));
            Assert.NotNull((await desk.AskOrRefusalAsync(new Book(["1", "2"], RefusesAfterwards: true))).Refusal);
            Assert.Equal(1, await desk.AskAsync(new CountRooms()));
        }));

        Assert.Equal([1, null], [world.PriceOf($"{hotel}:1"), world.PriceOf($"{hotel}:2")]);
    });

    [Fact]
    public void Handlers_that_one_transaction_awaits_together_lose_no_change() => Hotel.Play(world =>
    {
        string purse = world.NewPurse(shard: 2, coins: 1);
        string[] hotels = [.. Enumerable.Range(0, 6).Select(number => world.NewId(Hotel.Name, number % 3))];

        world.Count(() => world.Client.TransactAsync(transaction => Task.WhenAll(hotels.Index().SelectMany(each => new[]
        {
            transaction.Get<Hotel>(each.Item).AskAsync(new Give(purse)),
            transaction.Get<Hotel>(each.Item).AskAsync(new Give(hotels[(each.Index + 1) % 6], IsHotel: true)),
            transaction.AddAsync(purse, 1),
        }))));

        Assert.Equal(13, world.Add(purse, 0));
        Assert.All(world.Await(() => world.Client.States<HotelState>().GetManyAsync(hotels)).Values,
            hotel => Assert.Equal(-1, hotel.Coins));
    });

    [Fact]
    public void Handlers_that_overlap_at_one_entity_lose_no_change() => Hotel.Play(world =>
    {
        string purse = world.NewPurse(shard: 2, coins: 1);
        string[] hotels = [.. Enumerable.Range(0, 6).Select(number => world.NewId(Hotel.Name, number % 3))];

        world.Count(() => world.Client.TransactAsync(transaction =>
            Task.WhenAll(hotels.Select(hotel => transaction.Get<Hotel>(hotel).AskAsync(new Tip(purse))))));

        Assert.Equal(7, world.Add(purse, 0));
        Assert.All(hotels, hotel => Assert.Equal(1, world.PriceOf($"{hotel}:1")));
    });

    [Fact]
    public void Handlers_that_call_each_other_and_transactions_on_the_same_entities_all_end() => Hotel.Play(world =>
    {
        string[] hotels = [.. Enumerable.Range(0, 3).Select(shard => world.NewId(Hotel.Name, shard))];
        string purse = world.NewPurse(shard: 0, coins: 1);

        world.Race(callers: 18, rounds: 10, (client, caller) => (caller / 3) switch
        {
            0 => client.Get<Hotel>(hotels[caller % 3]).AskAsync(new Give(hotels[(caller + 1) % 3], IsHotel: true)),
            1 => client.Get<Hotel>(hotels[caller % 3]).AskAsync(new Give(hotels[(caller + 2) % 3], IsHotel: true)),
            2 => client.Get<Hotel>(hotels[caller % 3]).AskAsync(new Give(purse)),
            3 => client.Get<Purse>(purse).AskAsync(new AddCoins(1)),
            4 => client.TransactAsync(transaction => transaction.AddAsync(purse, 1)),
            _ => client.TransactAsync(transaction => Task.WhenAll(
                hotels.Select(hotel => transaction.Get<Hotel>(hotel).AskAsync(new Receive())))),
        });

        Assert.Equal(91, world.Add(purse, 0));
        Assert.All(world.Await(() => world.Client.States<HotelState>().GetManyAsync(hotels)).Values,
            hotel => Assert.Equal(20, hotel.Coins));
    });

    [Fact]
    public void Calls_of_one_batch_cannot_take_one_unique_value() => Hotel.Play(world =>
    {
        string hotel = world.NewId(Hotel.Name, shard: 1);
        EntityRef desk = world.Client.Get<Hotel>(hotel);

        (int, RefusedException? Refusal)[] ends = world.Await(() => Task.WhenAll(Enumerable.Range(0, 6).Select(
            room => desk.AskOrRefusalAsync(new Book([$"{room}"], Guest: room < 2 ? $"{room}" : "anna")))));

        Assert.Equal(3, ends.Count(end => end.Refusal?.Message.Contains("same Guest") == true));
        Assert.Equal(3, world.Await(() => desk.AskAsync(new CountRooms())));
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Reads_show_what_a_waiting_handler_has_made_of_its_own_state(bool isInBody) => Hotel.Play(world =>
    {
        string hotel = world.NewId(Hotel.Name, shard: 1);
        world.Await(() => world.Client.Get<Hotel>(hotel).AskAsync(new Book(["1", "2", "3"])));
        string Change(string room, int? price) => world.Await(() => isInBody
            ? world.Client.TransactAsync(each => each.Get<Room>($"{hotel}:{room}").AskAsync(new Reprice(price)))
            : world.Client.Get<Room>($"{hotel}:{room}").AskAsync(new Reprice(price)));

        Assert.Equal("3 2 2 0", Change("1", price: 0));
        Assert.Equal("2 1 1 ", Change("2", price: null));
        Assert.Equal("1 2 2 7", Change("new", price: 7));
        Assert.Equal("2 2 2 1", Change("3", price: 1));
    });

    [Fact]
    public void A_handler_sees_that_an_item_or_a_timer_has_created_its_entity() => Hotel.Play(world =>
    {
        string hotel = world.NewId(Hotel.Name, shard: 1);

        Assert.Equal(1, world.Await(() => world.Client.Get<Room>($"{hotel}:1").AskAsync(new Reserve(ByTimer: false))));
        Assert.Equal(2, world.Await(() => world.Client.Get<Room>($"{hotel}:2").AskAsync(new Reserve(ByTimer: true))));
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Too_many_calls_are_refused_before_most_have_loaded(bool isInBody) => Hotel.Play(world =>
    {
        string hotel = world.NewId(Hotel.Name, shard: 1);
        string[] rooms = [.. Enumerable.Range(0, 10_001).Select(room => $"{room}")];
        Task CallAsync() => isInBody
            ? world.Client.TransactAsync(each => Task.WhenAll(
                rooms.Select(room => each.Get<Room>($"{hotel}:{room}").AskAsync(new Receive()))))
            : world.Client.Get<Hotel>(hotel).AskAsync(new Book(rooms));

        EntityException refusal = world.Await(() => Assert.ThrowsAsync<EntityException>(CallAsync));

        Assert.Contains("up to 10000 entities", refusal.Message);
        Assert.Null(world.PriceOf($"{hotel}:0"));
        Assert.Equal(1, world.Await(() => world.Client.Get<Hotel>(hotel).AskAsync(new Book(rooms[..1000]))));
    });

    [Theory]
    [InlineData("self", "waits for this call")]
    [InlineData("forget", "Await every call")]
    [InlineData("query all", "InPartition")]
    public void A_mistake_fails_the_call_and_changes_nothing(string how, string message) => Hotel.Play(world =>
    {
        string hotel = world.NewId(Hotel.Name, shard: 1);

        EntityException failure = world.Await(
            () => Assert.ThrowsAsync<EntityException>(() => world.Client.Get<Hotel>(hotel).AskAsync(new Misuse(how))));

        Assert.Contains(message, failure.Message);
        Assert.Null(world.PriceOf($"{hotel}:1"));
    });
}
