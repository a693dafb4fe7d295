using System.Linq.Expressions;
using System.Text.Json.Nodes;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using static ActorPhysics.Hosts.Tests.Entities.EntityMigrationTests;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

/// <summary>Ordered indexes, with LINQ over the same objects as the reference.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class QueryTests
{
    private static readonly DateTimeOffset Noon = new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero);

    [Theory]
    [BothHosts]
    public async Task Queries_agree_with_linq_through_changes_and_a_split(Host host)
    {
        await using HostCluster cluster = await Customers.StartAsync(host, machines => machines.AddEntity<Holder<Sale>>("sale"));
        EntityClient entities = cluster.EntitiesOf(1);
        var random = new Random(5);
        Dictionary<string, Sale> sales = [];
        for (int round = 0; round < 2; round++)
        {
            Enumerable.Range(0, 120).ToList().ForEach(i => sales[$"{i}"] = Draw(random));
            await Task.WhenAll(sales.Select(sale => entities.Get<Holder<Sale>>(sale.Key).AskAsync(sale.Value)));
        }

        await cluster.SucceedsAsync("split", "entities", "1");
        EntityStates<Sale> states = entities.States<Sale>();
        DateTimeOffset? none = null;
        await AgreeAsync(sale => sale.Customer == "anna", sale => sale.At);
        await AgreeAsync(sale => sale.Customer == null, sale => sale.At);
        await AgreeAsync(sale => sale.Customer == "an\0na" && sale.At > Noon, sale => sale.At);
        await AgreeAsync(sale => sale.At <= Noon.AddMinutes(2).ToOffset(TimeSpan.FromHours(9)) && sale.Customer == "anna", sale => sale.At);
        await AgreeAsync(sale => sale.Customer == "anna" && sale.At < none, sale => sale.At);
        await AgreeAsync(sale => sale.Tier == Tier.Gold && !sale.IsPaid && -1.5m <= sale.Total && sale.Total < 2, sale => sale.Total);
        await AgreeAsync(sale => sale.IsPaid && sale.Tier == Tier.Basic && sale.Total > -1.50m && sale.Total >= -5, sale => sale.Total);
        await AgreeAsync(sale => sale.Customer == "ann" && sale.At != null, sale => sale.At);
        string? other = (await states.Where(sale => sale.Customer == "ann").ReadAsync(limit: 1)).Next;
        await EntityCluster.FailsAsync(EntityFailure.InvalidRequest, () => states.Where(sale => sale.Customer == "anna").ReadAsync(other));
        await AgreeAsync(sale => sale.Weight >= -0.0, sale => sale.Weight);
        await AgreeAsync(sale => sale.Items > -3L, sale => sale.Items);
        await AgreeAsync(sale => sale.Day < new DateOnly(2030, 1, 3), sale => sale.Day);
        await AgreeAsync(sale => sale.Wait > TimeSpan.FromHours(-30), sale => sale.Wait);
        await AgreeAsync(sale => sale.Seen >= Noon.UtcDateTime, sale => sale.Seen);

        async Task AgreeAsync(Expression<Func<Sale, bool>> filter, Expression<Func<Sale, object?>> order)
        {
            KeyValuePair<string, Sale>[] matches =
                [.. sales.Where(sale => filter.Compile()(sale.Value)).OrderBy(sale => sale.Key, StringComparer.Ordinal)];
            Func<Sale, object?> key = order.Compile();
            EntityQuery<Sale> query = states.Where(filter);
            Assert.Equal(matches.OrderBy(sale => key(sale.Value)).Select(sale => sale.Key), await IdsAsync(query.OrderBy(order)));
            Assert.Equal(matches.OrderByDescending(sale => key(sale.Value)).Select(sale => sale.Key), await IdsAsync(query.OrderByDescending(order)));
            Assert.Equal(matches.Length, await query.CountAsync());
        }
    }

    [Fact]
    public async Task A_query_without_an_index_or_with_a_wrong_token_says_why()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone, machines => machines.AddEntity<Holder<Sale>>("sale"));
        EntityStates<Sale> sales = cluster.EntitiesOf(1).States<Sale>();
        static async Task<string> ProblemAsync(Func<EntityQuery<Sale>> query) =>
            (await Assert.ThrowsAsync<ArgumentException>(() => query().ReadAsync())).Message;

        Assert.Contains(
            "[OrderedIndex(nameof(Customer), nameof(Total))]", await ProblemAsync(() => sales.Where(sale => sale.Customer == "a" && sale.Total > 1)));
        Assert.Contains("one further member", await ProblemAsync(() => sales.Where(sale => sale.Total > 1).OrderBy(sale => sale.At)));
        Assert.Contains("equality only", await ProblemAsync(() => sales.OrderBy(sale => sale.Tier)));
        Assert.Contains("No index can answer", await ProblemAsync(() => sales.Where(sale => sale.Customer!.EndsWith('a'))));
        Assert.Contains("No index can answer", await ProblemAsync(() => sales.Where(sale => (int)sale.Total == 1)));
        Assert.Contains("No index can answer", await ProblemAsync(() => sales.Where(sale => sale.Total > sale.Items)));
        await EntityCluster.FailsAsync(EntityFailure.InvalidRequest, () => sales.OrderBy(sale => sale.Day).ReadAsync("AAAAAAAAAAAA"));
        Assert.Contains("Tags cannot be in an ordered index", Assert.Throws<ArgumentException>(
            () => new StateMachineRegistry().AddEntity<Holder<Tagged>>("t")).Message);
    }

    [Fact]
    public async Task A_query_is_right_while_states_of_another_build_are_stored_and_a_former_index_can_be_dropped()
    {
        bool isDeployed = false;
        await using HostCluster cluster = await Customers.StartAsync(
            Host.Standalone, machines => _ = isDeployed ? machines.AddEntity<Holder<Priced>>("item") : machines.AddEntity<Holder<Costed>>("item"));
        await cluster.UntilEntitiesAreCurrentAsync();
        await Task.WhenAll(
            Enumerable.Range(0, 40).Select(i => cluster.EntitiesOf(1).Get<Holder<Costed>>($"{i:00}").AskAsync(new Costed { Cost = 100 - i })));
        string[] cheapest = ["39", "38", "37", "36", "35", "34", "33", "32", "31"];

        EntityStates<Priced> early = EntityClient.Remote(await cluster.ConnectAsync()).WithTimeout(Customers.Patience).States<Priced>("item");
        Assert.Equal(cheapest, await IdsAsync(early.Where(item => item.Price < 7000)));
        Assert.Equal(9, await early.Where(item => item.Price < 7000).CountAsync());

        await cluster.StopAsync(1);
        isDeployed = true;
        await cluster.StartAsync(1);
        EntityClient entities = cluster.EntitiesOf(1);
        EntityStates<Priced> items = entities.States<Priced>();
        await HostCluster.UntilAsync(async () => await items.CountOutdatedAsync() == 0);
        Assert.Equal(cheapest, await IdsAsync(items.Where(item => item.Price < 7000)));

        Assert.Equal(["(cost)", "cost"], await items.DropUndeclaredIndexesAsync());
        await HostCluster.UntilAsync(async () =>
        {
            var query = ActorPhysics.Entities.Calls.EntityCounts.Query(TimeProvider.System);
            var shards =
                await entities.Caller.Space.ReadShardsAsync(Core.Space.KeyRange.All, query, Client.ReadLevel.Strong, Customers.Patience, default);
            return shards.SelectMany(shard => Catalog.Parser.ParseFrom(shard.Reply.Result.Span).Rows)
                .Where(type => type.Name.Span[0] != '$').All(type => type.Indexes.Count == 2);
        });
        Assert.Empty(await items.DropUndeclaredIndexesAsync());
        Assert.Equal(cheapest, await IdsAsync(items.Where(item => item.Price < 7000)));
    }

    [Fact]
    public async Task An_index_serves_on_through_new_values_of_an_enum_and_steps_that_it_ignores()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone, machines => machines.AddEntity<Holder<Staged<Stage>>>("job"));
        await cluster.EntitiesOf(1).Get<Holder<Staged<Stage>>>("paid").AskAsync(new Staged<Stage> { Stage = Stage.Paid });
        EntityStates<Restaged> later = EntityClient.Remote(await cluster.ConnectAsync()).WithTimeout(Customers.Patience).States<Restaged>("job");

        Assert.Equal(
            cluster.EntitiesOf(1).States<Staged<Stage>>().Type.OrderedIndexes[0].Members[0].Meaning, later.Type.OrderedIndexes[0].Members[0].Meaning);
        Assert.Contains(
            cluster.EntitiesOf(1).States<Staged<Stage>>().Type.OrderedIndexes[0].Members[0].Spellings!.Hashes[0],
            later.Type.OrderedIndexes[0].Members[0].Spellings!.Hashes);
        Assert.Equal(["paid"], await IdsAsync(later.Where(job => job.Stage == LongerStage.Paid)));
        await cluster.EntitiesOf(1).Get<Holder<Staged<Stage>>>("unnamed").AskAsync(new Staged<Stage> { Stage = (Stage)2 });
        Assert.Equal(["unnamed"], await IdsAsync(later.Where(job => job.Stage == LongerStage.Sent)));
    }

    [Theory]
    [InlineData(Host.SeveralLoops)]
    [InlineData(Host.Akka)]
    public async Task One_of_many_entities_gets_a_unique_value_and_can_pass_it_on(Host host)
    {
        await using HostCluster cluster = await Customers.StartAsync(host);
        EntityClient entities = cluster.EntitiesOf(1);
        EntityClient remote = EntityClient.Remote(await cluster.ConnectAsync()).WithTimeout(Customers.Patience);
        var claim = new Rename("Anna", "anna@example.com");
        Task[] claims = [.. Enumerable.Range(0, 24).Select(i => (i % 3) switch
        {
            0 => entities.Get<Customer>($"{i}").AskAsync(claim),
            1 => entities.TransactAsync(transaction => transaction.Get<Customer>($"{i}").AskAsync(claim)),
            _ => remote.TransactAsync(transaction => transaction.Get("customer", $"{i}").AskAsync(claim)),
        })];
        await Task.WhenAll(claims).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        string holder = Assert.Single((await entities.States<CustomerState>().ListAsync()).Items).Key;
        Assert.Equal(23, claims.Count(
            each => each.Exception?.InnerException is RefusedException { Message: "Another customer has the same Tenant and Email." }));
        await entities.Get<Customer>(holder).AskAsync(claim with { Name = "Anne" });
        using (RequestValues.Set("tenant", "other"))
        {
            await entities.Get<Customer>("elsewhere").AskAsync(claim);
        }

        await Assert.ThrowsAsync<RefusedException>(() => remote.TransactAsync(async transaction =>
        {
            await transaction.Get("customer", "x").AskAsync(new Rename("X", "new@example.com"));
            await transaction.Get("customer", "y").AskAsync(new Rename("Y", "new@example.com"));
        }));
        await entities.TransactAsync(async transaction =>
        {
            await transaction.Get<Customer>(holder).AskAsync(new Rename("Anna"));
            await transaction.Get<Customer>("heir").AskAsync(claim);
        });
        await entities.Get<Customer>("heir").AskAsync(new Leave(Erases: false));
        await entities.Get<Customer>("last").AskAsync(claim);
        Assert.DoesNotContain("unique", await cluster.SucceedsAsync("entities", "list"));
    }

    internal static async Task<List<string>> IdsAsync<T>(EntityQuery<T> query, int limit = 7)
        where T : class
    {
        List<string> ids = [];
        for (string? next = ""; next is not null;)
        {
            (IReadOnlyDictionary<string, T> items, next) = await query.ReadAsync(next, limit);
            ids.AddRange(items.Keys);
        }

        return ids;
    }

    private static Sale Draw(Random random) => new()
    {
        Customer = random.GetItems<string?>(["anna", "an\0na", "ann", "annabel", null], 1)[0],
        At = random.Next(8) == 0 ? null : Noon.AddSeconds(random.Next(-10, 10) * 30.25).ToOffset(TimeSpan.FromHours(random.Next(-12, 12))),
        Tier = (Tier)random.Next(2),
        IsPaid = random.Next(2) == 0,
        Total = random.GetItems([-1.5m, -1.50m, -1.25m, 0m, 1e-28m, 2m, 1.999m, -7m, decimal.MaxValue, decimal.MinValue], 1)[0],
        Weight = random.GetItems([-1e300, -0.5, 0, 1e-300, 0.1, 7], 1)[0],
        Items = (short)random.Next(-10, 300),
        Day = new DateOnly(2029, 12, 30).AddDays(random.Next(8)),
        Wait = TimeSpan.FromHours(random.Next(-60, 60)),
        Seen = DateTime.SpecifyKind(Noon.UtcDateTime.AddMilliseconds(random.Next(-5, 5) * 250), (DateTimeKind)random.Next(2)),
    };

    [OrderedIndex(nameof(Customer), nameof(At))]
    [OrderedIndex(nameof(Tier), nameof(IsPaid), nameof(Total))]
    [OrderedIndex(nameof(Weight))]
    [OrderedIndex(nameof(Items))]
    [OrderedIndex(nameof(Day))]
    [OrderedIndex(nameof(Wait))]
    [OrderedIndex(nameof(Seen))]
    public sealed class Sale
    {
        public string? Customer { get; set; }
        public DateTimeOffset? At { get; set; }
        public Tier Tier { get; set; }
        public bool IsPaid { get; set; }
        public decimal Total { get; set; }
        public double Weight { get; set; }
        public short Items { get; set; }
        public DateOnly Day { get; set; }
        public TimeSpan Wait { get; set; }
        public DateTime Seen { get; set; }
    }

    [OrderedIndex(nameof(Stage))]
    public sealed class Staged<TStage>
    {
        public TStage Stage { get; set; } = default!;
    }

    [OrderedIndex(nameof(Stage), IgnoresMigrationSteps = true)]
    public sealed class Restaged
    {
        public LongerStage Stage { get; set; }
        public int Weight { get; set; }

        [MigrationStep(1)]
        internal static void Weigh(JsonObject json) => json["weight"] = 1;
    }

    [OrderedIndex(nameof(Tags))]
    public sealed class Tagged
    {
        public List<string> Tags { get; set; } = [];
    }

    [OrderedIndex(nameof(Cost))]
    public sealed class Costed
    {
        [Indexed] public int Cost { get; set; }
    }

    [OrderedIndex(nameof(Price))]
    public sealed class Priced
    {
        public int Price { get; set; }

        [MigrationStep(1)]
        internal static void InCents(JsonObject json)
        {
            json["price"] = 100 * (int)json["cost"]!;
            json.Remove("cost");
        }
    }
}
