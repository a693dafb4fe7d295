using System.Buffers.Binary;
using System.Buffers.Text;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Moments;
using ActorPhysics.Hosts.Tests.Entities.Shop;
using ActorPhysics.Testing;
using Microsoft.Extensions.DependencyInjection;
using static ActorPhysics.Hosts.Tests.Entities.EntityMigrationTests;

namespace ActorPhysics.Hosts.Tests.Entities.BackOffice;

/// <summary>Entities change between the pages of a query, or during a count. Each test has depots of its own.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class MovingPageTests(MovingPageTests.Yard yard) : IClassFixture<MovingPageTests.Yard>
{
    private EntityStates<Crate> Crates => yard.Cluster.EntitiesOf(1).States<Crate>();

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, -1)]
    public async Task An_index_for_another_page_changes_no_page(int depot, int rank)
    {
        string[] ids = await FillAsync(depot);
        Assert.Equal(ids, await ReadWhileAsync(Crates.Where(crate => crate.Depot == depot), () => MoveAsync(ids, depot, rank)));
    }

    [Theory]
    [InlineData(3, 4)]
    [InlineData(6, 5)]
    public async Task An_entity_that_goes_from_one_listed_value_to_another_is_on_one_page(int from, int to)
    {
        string[] ids = await FillAsync(from);
        EntityQuery<Crate> either = Crates.Where(crate => crate.Depot == from || crate.Gate == to);
        Assert.Equal(ids, await ReadWhileAsync(either, () => MoveAsync(ids, to, rank: 0)));
        Assert.Equal(ids, await ReadWhileAsync(either, () => MoveAsync(ids, from, rank: 0)));
    }

    [Fact]
    public async Task A_loop_over_sorted_pages_meets_none_twice_and_can_repeat_a_page()
    {
        string[] ids = await FillAsync(depot: 7);
        EntityQuery<Crate> sorted = Crates.Where(crate => crate.Depot == 7).OrderBy(crate => crate.Rank);
        EntityPage<Crate> first = await sorted.ReadAsync(limit: 2);
        await MoveAsync(ids, depot: 7, rank: 1);
        EntityPage<Crate> second = await sorted.ReadAsync(first.Next, limit: 2);
        await MoveAsync(ids, depot: 7, rank: 2);

        Assert.Equal(ids[2..4], second.Items.Keys);
        Assert.Equal(ids[4..], (await sorted.ReadAsync(second.Next)).Items.Keys);
        Assert.Equal(ids[2..], (await sorted.ReadAsync(first.Next)).Items.Keys);
    }

    [Fact]
    public async Task A_count_meets_none_twice()
    {
        string[] ids = await FillAsync(depot: 8);
        var mover = new FirstRead(() => MoveAsync(ids, depot: 8, rank: 2));
        await using ServiceProvider services = new ServiceCollection().AddSingleton<IEntityReadFilter>(mover).BuildServiceProvider();
        EntityClient remote = EntityClient.Remote(await yard.Cluster.ConnectAsync(), services).WithTimeout(Customers.Patience);

        Assert.Equal(ids.Length, await remote.States<Crate>("crate").Where(crate => crate.Depot == 8 && crate.Rank != 1).CountAsync());
    }

    [Fact]
    public async Task A_job_examines_only_its_receivers_beside_an_index_for_another_page()
    {
        await FillAsync(depot: 9);
        string[] ids = await FillAsync(depot: 10);
        Assert.Equal(ids.Length, (await Crates.Where(crate => crate.Depot == 10).WalkById().ReadAsync(after: "", limit: 100)).Examined);
    }

    [Fact]
    public async Task A_token_outlasts_a_new_index_that_the_query_prefers()
    {
        string[] ids = await FillAsync(depot: 11);
        EntityStates<EarlierCrate> earlier =
            EntityClient.Remote(await yard.Cluster.ConnectAsync()).WithTimeout(Customers.Patience).States<EarlierCrate>("crate");
        string? byDepots = (await earlier.Where(crate => crate.Depot == 11 || crate.Depot == -1).ReadAsync(limit: 2)).Next;
        string? byGate = (await earlier.Where(crate => crate.Gate == 11).ReadAsync(limit: 2)).Next;

        Assert.Equal(ids[2..], (await Crates.Where(crate => crate.Depot == 11 || crate.Depot == -1).ReadAsync(byDepots)).Items.Keys);
        Assert.Equal(ids[2..], (await Crates.Where(crate => crate.Gate == 11).ReadAsync(byGate)).Items.Keys);
    }

    [Fact]
    public async Task A_moment_that_a_replica_has_not_reached_is_not_called_lost()
    {
        await FillAsync(depot: 12);
        EntityStates<Crate> hasty = yard.Cluster.EntitiesOf(1).WithTimeout(TimeSpan.FromSeconds(2)).States<Crate>();

        await Assert.ThrowsAsync<RequestTimedOutException>(() => hasty.ListAsync(page: TokenAt(TimeSpan.FromDays(1))));
        await EntityCluster.FailsAsync(EntityFailure.Cliff, () => Crates.ListAsync(page: TokenAt(TimeSpan.FromDays(-1))));

        static string TokenAt(TimeSpan fromNow)
        {
            byte[] moment = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64BigEndian(moment, 1000 * (DateTimeOffset.UtcNow + fromNow).ToUnixTimeSeconds());
            return Base64Url.EncodeToString([.. moment, .. "crate/0"u8]);
        }
    }

    [Fact]
    public async Task A_first_page_that_finds_no_moment_times_out()
    {
        var deadline = new TimeLimit(TimeProvider.System, TimeSpan.FromMilliseconds(1));
        await Assert.ThrowsAsync<RequestTimedOutException>(() => Moment.FindAsync(
            Crates.Caller, new(1000), level => throw new SnapshotLostException(level.Moment, default), deadline, CancellationToken.None));
    }

    /// <summary>It copies each token, as a round trip through a browser does.</summary>
    private static async Task<List<string>> ReadWhileAsync(EntityQuery<Crate> query, Func<Task> change)
    {
        List<string> met = [];
        for (string? next = ""; next is not null;)
        {
            (IReadOnlyDictionary<string, Crate> items, next) = await query.ReadAsync(new string(next), limit: 2);
            met.AddRange(items.Keys);
            await change();
        }

        return met;
    }

    private async Task<string[]> FillAsync(int depot)
    {
        string[] ids = [.. Enumerable.Range(0, 6).Select(i => $"{depot}-{i}")];
        await MoveAsync(ids, depot, rank: 0);
        return ids;
    }

    private Task MoveAsync(string[] ids, int depot, int rank) => Task.WhenAll(
        ids.Select(id => yard.Cluster.EntitiesOf(1).Get<Holder<Crate>>(id).AskAsync(new Crate { Depot = depot, Gate = depot, Rank = rank })));

    [OrderedIndex(nameof(Depot), nameof(Rank))]
    [OrderedIndex(nameof(Gate), nameof(Rank))]
    [OrderedIndex(nameof(Gate))]
    public sealed class Crate
    {
        [Indexed] public int Depot { get; set; }
        public int Gate { get; set; }
        public int Rank { get; set; }
    }

    [OrderedIndex(nameof(Depot), nameof(Rank))]
    [OrderedIndex(nameof(Gate), nameof(Rank))]
    public sealed class EarlierCrate
    {
        public int Depot { get; set; }
        public int Gate { get; set; }
        public int Rank { get; set; }
    }

    public sealed class Yard : IAsyncLifetime
    {
        internal HostCluster Cluster { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            Cluster = await Customers.StartAsync(Host.Standalone, machines => machines.AddEntity<Holder<Crate>>("crate"));
            await Cluster.UntilEntitiesAreCurrentAsync();
        }

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }

    private sealed class FirstRead(Func<Task> action) : IEntityReadFilter
    {
        private Task? _run;

        public async ValueTask<bool> AllowsAsync(EntityRead read, CancellationToken cancellation)
        {
            await (_run ??= action());
            return true;
        }
    }
}
