using System.Text.Json.Nodes;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.Extensions.DependencyInjection;
using static ActorPhysics.Hosts.Tests.Entities.EntityMigrationTests;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

/// <summary>Queries beside states that the sweep cannot rewrite, and lists beside deleted ones.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class OutdatedStateTests
{
    [Theory]
    [BothHosts]
    public async Task A_state_whose_step_throws_costs_other_queries_one_row_and_fails_none(Host host)
    {
        bool isDeployed = false;
        await using HostCluster cluster = await Customers.StartAsync(
            host, machines => _ = isDeployed ? machines.AddEntity<Holder<Split>>("person") : machines.AddEntity<Holder<Whole>>("person"));
        await cluster.UntilEntitiesAreCurrentAsync();
        await Task.WhenAll(Enumerable.Range(0, 60).Select(i => cluster.EntitiesOf(1).Get<Holder<Whole>>($"{i}")
            .AskAsync(new Whole { Email = $"{i}@example.com", Name = i == 7 ? "Mononym" : "Anna Smith" })));

        // A list waits for the transactions of the unique values. One that ended after the restart would add to the count below.
        Assert.Equal(60, (await cluster.EntitiesOf(1).States<Whole>().ListAsync()).Items.Count);
        await cluster.StopAsync(1);
        isDeployed = true;
        await cluster.StartAsync(1);
        EntityClient entities = cluster.EntitiesOf(1);
        await HostCluster.UntilAsync(async () => await entities.States<Split>().CountOutdatedAsync() == 1);

        var seen = new SeenIds();
        await using ServiceProvider services = new ServiceCollection().AddSingleton<IEntityReadFilter>(seen).BuildServiceProvider();
        EntityClient remote = EntityClient.Remote(await cluster.ConnectAsync(), services).WithTimeout(Customers.Patience);
        EntityStates<Split> people = remote.States<Split>("person");
        Assert.Equal(["3"], (await people.Where(person => person.Email == "3@example.com").ReadAsync()).Items.Keys);
        Assert.Equal(1, await people.Where(person => person.Email == "3@example.com").CountAsync());
        Assert.Equal(["3"], (await people.FindAsync(person => person.Email, "3@example.com")).Items.Keys);
        Assert.Equal(["3", "7"], seen.Ids);

        // It is not lost in silence, and it keeps its unique value.
        await Assert.ThrowsAsync<EntityException>(() => people.Where(person => person.Email == "7@example.com").ReadAsync());
        await Assert.ThrowsAsync<EntityException>(() => people.FindAsync(person => person.Email, "7@example.com"));
        await Assert.ThrowsAsync<EntityException>(() => people.Where(person => person.LastName == "Jones").ReadAsync());
        await Assert.ThrowsAsync<RefusedException>(() => entities.Get<Holder<Split>>("new").AskAsync(new Split { Email = "7@example.com" }));
        await entities.Get<Holder<Split>>("new").AskAsync(new Split { Email = "new@example.com" });

        // The earlier build cannot know what the step has done to the member.
        await Assert.ThrowsAsync<EntityException>(() => remote.States<Whole>("person").Where(person => person.Email == "other").ReadAsync());
    }

    [Theory]
    [BothHosts]
    public async Task A_step_on_other_members_costs_a_query_nothing_however_many_states_await_it(Host host)
    {
        bool isDeployed = false;
        await using HostCluster cluster = await Customers.StartAsync(
            host, machines => _ = isDeployed ? machines.AddEntity<Holder<Named>>("person") : machines.AddEntity<Holder<Whole>>("person"));
        await cluster.UntilEntitiesAreCurrentAsync();

        // These are too large to be sent beside a page, and the sweep can rewrite only one.
        await Task.WhenAll(Enumerable.Range(0, 40).Select(i => cluster.EntitiesOf(1).Get<Holder<Whole>>($"{i}")
            .AskAsync(new Whole { Email = $"{i}@example.com", Name = i == 3 ? "Anna Smith" : new string('x', 100_000) })));
        await cluster.StopAsync(1);
        isDeployed = true;
        await cluster.StartAsync(1);

        var seen = new SeenIds();
        await using ServiceProvider services = new ServiceCollection().AddSingleton<IEntityReadFilter>(seen).BuildServiceProvider();
        EntityClient remote = EntityClient.Remote(await cluster.ConnectAsync(), services).WithTimeout(Customers.Patience);
        EntityStates<Named> people = remote.States<Named>("person");
        Assert.Equal("Smith", (await people.Where(person => person.Email == "3@example.com").ReadAsync()).Items["3"].Name);
        Assert.Equal(["3"], (await people.FindAsync(person => person.Email, "3@example.com")).Items.Keys);
        Assert.Equal(["3"], seen.Ids);
        await Assert.ThrowsAsync<EntityException>(() => people.Where(person => person.Email == "7@example.com").ReadAsync());
        await Assert.ThrowsAsync<RefusedException>(
            () => cluster.EntitiesOf(1).Get<Holder<Named>>("new").AskAsync(new Named { Email = "7@example.com" }));
    }

    [Fact]
    public async Task A_page_is_full_however_many_deleted_entities_precede_it()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        EntityClient entities = cluster.EntitiesOf(1);
        await Parallel.ForAsync(0, 10_000, new ParallelOptions { MaxDegreeOfParallelism = 512 }, async (i, cancellation) =>
        {
            await entities.Get<Customer>($"m{i}").AskAsync(new Rename("Gone"), cancellation: cancellation);
            await entities.Get<Customer>($"m{i}").AskAsync(new Leave(Erases: false), cancellation: cancellation);
        });
        await Task.WhenAll("axy".Select(id => entities.Get<Customer>($"{id}").AskAsync(new Rename("Anna"))));

        Assert.Equal(["a", "x"], (await entities.States<CustomerState>().ListAsync(limit: 2)).Items.Keys);
    }

    [OrderedIndex(nameof(Email), IsUnique = true)]
    public sealed class Whole
    {
        [Indexed]
        public string Email { get; set; } = "";

        public string Name { get; set; } = "";
    }

    [OrderedIndex(nameof(Email), IsUnique = true)]
    [OrderedIndex(nameof(LastName))]
    public sealed class Split
    {
        [Indexed]
        public string Email { get; set; } = "";

        public string LastName { get; set; } = "";

        [MigrationStep(1)]
        internal static void SplitName(JsonObject json)
        {
            json["lastName"] = ((string)json["name"]!).Split(' ')[1];
            json.Remove("name");

            // This outdates the indexes on the address.
            json["email"] = ((string)json["email"]!).Trim();
        }
    }

    [OrderedIndex(nameof(Email), IsUnique = true)]
    public sealed class Named
    {
        [Indexed]
        public string Email { get; set; } = "";

        public string Name { get; set; } = "";

        [MigrationStep(1, Changes = ["name"])]
        internal static void KeepLastName(JsonObject json) => json["name"] = ((string)json["name"]!).Split(' ')[1];
    }

    internal sealed class SeenIds : IEntityReadFilter
    {
        public SortedSet<string> Ids { get; } = new(StringComparer.Ordinal);

        public ValueTask<bool> AllowsAsync(EntityRead read, CancellationToken cancellation)
        {
            Ids.Add(read.Id);
            return new(true);
        }
    }
}
