using ActorPhysics.Entities;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;

namespace ActorPhysics.Simulation.Tests.Trips;

/// <summary>Reads and writes of many entities at once.</summary>
public sealed class SetTests
{
    [Fact]
    public void Many_ids_are_read_in_one_trip_and_come_in_their_order() => Hotel.Play(world =>
    {
        string[] ids = [.. Enumerable.Range(1, 12).Select(coins => world.NewPurse(coins % 3, coins)).Reverse()];
        EntityStates<PurseState> purses = world.Client.States<PurseState>();
        world.Await(() => purses.ListAsync());

        double trips =
            world.Count(async () => Assert.Equal(ids, (await purses.GetManyAsync([.. ids, "none", ids[0]])).Keys));

        Assert.Equal(1, trips);
        Assert.Empty(world.Await(() => purses.GetManyAsync([])));
    });

    [Fact]
    public void Pages_and_streams_show_no_half_of_a_transfer() => Hotel.Play(world =>
    {
        string[] ids = [.. Enumerable.Range(0, 6).Select(number => world.NewPurse(number % 3, coins: 100))];
        int Sum(IEnumerable<KeyValuePair<string, PurseState>> purses) => purses.Sum(purse => purse.Value.Coins);

        world.Race(callers: 7, rounds: 25, async (client, caller) =>
        {
            EntityStates<PurseState> purses = client.States<PurseState>();
            await (caller switch
            {
                < 3 => client.TransactAsync(each => each.TransferAsync(ids[caller], ids[(caller + 4) % 6])),
                3 => CheckAsync(609, async () => (await purses.ListAsync()).Items),
                4 => CheckAsync(600, async () => await purses.GetManyAsync(ids)),
                5 => CheckAsync(609, async () => (await purses.Scan(_ => true).ReadAsync()).Items),
                _ => CheckAsync(609, async () => await purses.Scan(_ => true, 100).ReadAllAsync().ToListAsync()),
            });
        });

        async Task CheckAsync(int coins, Func<Task<IEnumerable<KeyValuePair<string, PurseState>>>> read) =>
            Assert.Equal(coins, Sum(await read()));
    });

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_stream_outlasts_a_pause_and_a_lost_moment_unless_its_results_have_changed(
        bool isLost, bool changes) =>
        Hotel.Play(world =>
        {
            EntityStates<PurseState> purses = world.Client.States<PurseState>();
            world.Await(() => purses.CreateAllAsync(
                Enumerable.Range(1, 1100).Select(coins => new PurseState { Coins = coins }), purse =>
                    $"a{purse.Coins:d4}"));
            IAsyncEnumerator<KeyValuePair<string, PurseState>> stream =
                purses.Scan(_ => true).ReadAllAsync().GetAsyncEnumerator();
            Assert.True(world.Await(() => stream.MoveNextAsync().AsTask()));

            for (int second = 0; second < (isLost ? 16 * 60 : 30); second += 10)
            {
                world.Add(changes || !isLost ? "a0001" : "z", 1);
                world.Stage.Pass(TimeSpan.FromSeconds(10));
            }

            async Task<int> CountRestAsync()
            {
                int rest = 0;
                while (await stream.MoveNextAsync())
                {
                    rest += stream.Current.Key[0] == 'a' ? 1 : 0;
                }

                return rest;
            }

            if (changes)
            {
                Assert.Equal(EntityFailure.Cliff, world.Await(
                    () => Assert.ThrowsAsync<EntityException>(CountRestAsync)).Failure);
            }
            else
            {
                Assert.Equal(1099, world.Await(CountRestAsync));
            }
        });

    [Fact]
    public void Creating_takes_few_entries_and_a_repeat_overwrites_nothing() => Hotel.Play(world =>
    {
        EntityStates<PurseState> purses = world.Client.States<PurseState>();
        IEnumerable<PurseState> Some(int count) =>
            Enumerable.Range(1, count).Select(coins => new PurseState { Coins = coins });
        List<CreateProgress> reports = [];

        ulong[] entries = world.EntriesDuring(() => purses.CreateAllAsync(Some(2000), purse => $"n{purse.Coins}"));
        world.Add("n7", 100);
        CreateProgress again = world.Await(
            () => purses.CreateAllAsync(Some(2100).Concat(Some(1)), purse => $"n{purse.Coins}", new Reports(reports)));

        Assert.All(entries, count => Assert.InRange(count, 2ul, 4ul));
        Assert.Equal(new CreateProgress(Created: 100, Skipped: 2001), again);
        Assert.Equal(again, reports[^1]);
        Assert.Equal([107, 2100], [world.Add("n7", 0), world.Add("n2100", 0)]);
    });

    [Fact]
    public void Creating_waits_for_the_other_nodes_to_start() => Hotel.Play(world =>
    {
        SimulatedNode[] nodes = [.. world.Stage.Run.Nodes];
        Array.ForEach(nodes, node => node.Crash());
        nodes[0].Start(ProcessVersion.Same);
        world.Stage.Pass(TimeSpan.FromSeconds(1));

        Task<CreateProgress> import = world.Begin(
            () => world.Client.States<PurseState>().CreateAllAsync([new PurseState { Coins = 1 }], _ => "first"));
        world.Stage.Pass(TimeSpan.FromSeconds(45));
        Array.ForEach(nodes[1..], node => node.Start(ProcessVersion.Same));

        Assert.Equal(new CreateProgress(Created: 1, Skipped: 0), world.Stage.Await(import));
    });

    [Fact]
    public void Creating_keeps_indexes_unique_values_and_erasures() => Hotel.Play(world =>
    {
        EntityStates<RoomState> rooms = world.Client.States<RoomState>();
        world.Set("h:1", price: 1, guest: "anna");
        world.Count(() => world.Client.Get<Room>("h:1").AskAsync(new CloseRoom(Erases: true)));
        Task<CreateProgress> CreateAsync(params (int Price, string Guest)[] some) => rooms.CreateAllAsync(
            some.Select(each => new RoomState { Price = each.Price, Guest = each.Guest }), room => $"h:{room.Price}");

        CreateProgress done = world.Await(() => CreateAsync((1, "anna"), (2, "ben"), (3, "cleo")));
        RefusedException stored =
            world.Await(() => Assert.ThrowsAsync<RefusedException>(() => CreateAsync((4, "ben"))));
        world.Await(() => Assert.ThrowsAsync<RefusedException>(() => CreateAsync((5, "dan"), (6, "dan"))));

        Assert.Equal(new CreateProgress(Created: 2, Skipped: 1), done);
        Assert.Contains("room@hotel/h:4", stored.Message);
        Assert.Equal(["h:3", "h:2"], world.Await(
            () => world.Rooms("h").OrderByDescending(room => room.Price).ReadAsync()).Items.Keys);
    });

    private sealed class Reports(List<CreateProgress> all) : IProgress<CreateProgress>
    {
        public void Report(CreateProgress value) => all.Add(value);
    }
}
