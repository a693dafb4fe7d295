using System.Linq.Expressions;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using static ActorPhysics.Hosts.Tests.Entities.EntityMigrationTests;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

/// <summary>Queries and unique values where the stored JSON is not what this build would write, or has no sort key.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ChangedIndexTests
{
    public enum OldPhase { Paid, Onhold, Canceled, Sent }

    public enum Phase
    {
        OnHold,
        Paid,
        Cancelled,
        Canceled = Cancelled,
        [JsonStringEnumMemberName("Sent")] Shipped,
        Lost,
    }

    [Fact]
    public async Task A_respelt_enum_is_found_and_stays_unique_before_and_after_the_sweep()
    {
        bool isDeployed = false;
        await using HostCluster cluster = await Customers.StartAsync(
            Host.Standalone,
            machines => _ = isDeployed ? machines.AddEntity<Holder<Job<Phase>>>("job") : machines.AddEntity<Holder<Job<OldPhase>>>("job"));
        await cluster.UntilEntitiesAreCurrentAsync();
        await Task.WhenAll(Enumerable.Range(0, 30).Select(i =>
            PutAsync(cluster.EntitiesOf(1), $"{i}", new Job<OldPhase> { From = (OldPhase)(i % 2), To = (OldPhase)(i % 5), Rank = 2 * i })));
        EntityClient later = await ClientAsync<Job<Phase>>(cluster);

        // The node's sweep cannot read this name, so both spellings stay.
        await PutAsync(later, "new", new Job<Phase> { From = Phase.OnHold, To = Phase.Cancelled, Rank = 21 });
        await CheckAsync(later);
        Assert.Equal(30, await later.States<Job<Phase>>().CountOutdatedAsync());

        await cluster.StopAsync(1);
        isDeployed = true;
        await cluster.StartAsync(1);
        await HostCluster.UntilAsync(async () => await cluster.EntitiesOf(1).States<Job<Phase>>().CountOutdatedAsync() == 0);
        await CheckAsync(cluster.EntitiesOf(1));

        static async Task CheckAsync(EntityClient entities)
        {
            EntityStates<Job<Phase>> jobs = entities.States<Job<Phase>>();
            await AgreeAsync(jobs, job => job.From == Phase.OnHold, expected: 16);
            await AgreeAsync(jobs, job => job.From != Phase.OnHold, expected: 15);
            await AgreeAsync(jobs, job => job.From == Phase.OnHold && job.To != Phase.Lost && job.To != Phase.Cancelled, expected: 9);
            await AgreeAsync(jobs, job => job.From == Phase.OnHold && (job.To == Phase.Lost || job.To == Phase.Cancelled), expected: 7);
            await AgreeAsync(jobs, job => job.From == Phase.Paid && job.To == Phase.Shipped, expected: 3);
            await AgreeAsync(jobs, job => job.From == Phase.OnHold && job.To == Phase.Lost, expected: 3);
            EntityQuery<Job<Phase>> mixed = jobs.Where(job => job.From == Phase.OnHold && job.To == Phase.Cancelled && job.Rank < 50);
            Assert.Equal(["7", "new", "17"], await IdsAsync(mixed.OrderBy(job => job.Rank)));
            Assert.Equal(["17", "new", "7"], await IdsAsync(mixed.OrderByDescending(job => job.Rank)));
            foreach (Job<Phase> taken in (await jobs.ListAsync()).Items.Values.Where(job => job.Rank < 10))
            {
                await Assert.ThrowsAsync<RefusedException>(() => PutAsync(entities, "rival", taken));
            }
        }
    }

    [Fact]
    public async Task A_call_gains_a_unique_value_by_what_the_old_state_means_now()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone, machines => machines.AddEntity<Holder<Numbered>>("job"));
        await cluster.UntilEntitiesAreCurrentAsync();
        await PutAsync(cluster.EntitiesOf(1), "first", new Numbered { Number = 1 });
        await PutAsync(cluster.EntitiesOf(1), "twin", new Numbered { Number = 1 });
        await PutAsync(cluster.EntitiesOf(1), "second", new Numbered { Number = 2 });
        EntityClient later = await ClientAsync<Renumbered>(cluster);

        await Assert.ThrowsAsync<RefusedException>(() => PutAsync(later, "second", new Renumbered { Number = 2 }));
        await PutAsync(later, "twin", new Renumbered { Number = 2, Note = "unrelated" });
    }

    [Fact]
    public async Task Half_a_surrogate_pair_and_NaN_are_values_and_not_null()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone, machines => machines.AddEntity<Holder<Named>>("job"));
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1);
        string?[] names = [null, null, null, "a\ud83d", "b\ud83d", "a\ufffd", "a", null];
        double?[] scores = [null, double.NaN, 1, double.PositiveInfinity];
        Task AskAsync(int id, string? name) =>
            entities.Get<Holder<Named>>($"{id}").AskAsync(new Named { IsSet = true, Name = name, Score = scores[id % 4] });
        await Task.WhenAll(names.Select((name, i) => AskAsync(i, name)));

        await Assert.ThrowsAsync<RefusedException>(() => AskAsync(9, "a\ud83d"));
        await Assert.ThrowsAsync<RefusedException>(() => entities.TransactAsync(async transaction =>
        {
            await transaction.Get<Holder<Named>>("x").AskAsync(new Named { Name = "\udc00" });
            await transaction.Get<Holder<Named>>("y").AskAsync(new Named { Name = "\udc00" });
        }));

        EntityStates<Named> states = entities.States<Named>();
        await AgreeAsync(states, each => each.Name == "a\ud83d", expected: 1);
        await AgreeAsync(states, each => each.Name == null, expected: 4);
        await AgreeAsync(states, each => each.Name != null, expected: 4);
        await AgreeAsync(states, each => each.Score == null, expected: 2);
        await AgreeAsync(states, each => each.Score != null, expected: 6);
        await AgreeAsync(states, each => each.Score == scores[1], expected: 0);
        await AgreeAsync(states, each => each.Score > 0, expected: 4);
        await Assert.ThrowsAsync<ArgumentException>(() => states.FindAsync(each => each.Name, "\ud83d"));
    }

    [Fact]
    public async Task A_member_that_is_rebuilt_in_place_of_being_stored_is_found()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone, machines => machines.AddEntity<Holder<Summed>>("job"));
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1);
        await PutAsync(entities, "three", Summed.Of(1, 2));
        await PutAsync(entities, "four", Summed.Of(4));

        await AgreeAsync(entities.States<Summed>(), each => each.Total > 3, expected: 1);
        Assert.Equal(["three"], (await entities.States<Summed>().FindAsync(each => each.Total, 3)).Items.Keys);
        await Assert.ThrowsAsync<RefusedException>(() => PutAsync(entities, "rival", Summed.Of(3)));
        await HostCluster.UntilAsync(async () => await entities.States<Summed>().CountOutdatedAsync() == 0);
    }

    [Fact]
    public async Task A_rebuilt_member_stays_unique_within_a_transaction()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone, machines => machines.AddEntity<Holder<Summed>>("job"));
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1);
        await PutAsync(entities, "a", Summed.Of(1, 2));

        await Assert.ThrowsAsync<RefusedException>(() => PutBothAsync(Summed.Of(7), Summed.Of(3, 4)));
        await Assert.ThrowsAsync<RefusedException>(() => PutBothAsync(Summed.Of(2, 1), Summed.Of(3)));
        await PutBothAsync(Summed.Of(5), Summed.Of(3));

        Assert.Equal([5, 3], (await entities.States<Summed>().ListAsync()).Items.Values.Select(each => each.Total));

        Task PutBothAsync(Summed a, Summed b) => entities.TransactAsync(async transaction =>
        {
            await transaction.Get<Holder<Summed>>("a").AskAsync(a);
            await transaction.Get<Holder<Summed>>("b").AskAsync(b);
        });
    }

    private static async Task<EntityClient> ClientAsync<T>(HostCluster cluster)
        where T : class, new() =>
        EntityCluster.OfOtherBuild(await cluster.ConnectAsync(), machines => machines.AddEntity<Holder<T>>("job"))
            .WithTimeout(Customers.Patience);

    /// <summary>A transaction runs the handler of the client's build.</summary>
    private static Task PutAsync<T>(EntityClient entities, string id, T state)
        where T : class, new() => entities.TransactAsync(transaction => transaction.Get<Holder<T>>(id).AskAsync(state));

    private static async Task AgreeAsync<T>(EntityStates<T> states, Expression<Func<T, bool>> filter, int expected)
        where T : class
    {
        Func<T, bool> matches = filter.Compile();
        IEnumerable<string> listed = (await states.ListAsync()).Items.Where(each => matches(each.Value)).Select(each => each.Key);
        Assert.Equal(listed, (await IdsAsync(states.Where(filter))).Order(StringComparer.Ordinal));
        Assert.Equal(expected, await states.Where(filter).CountAsync());
    }

    private static Task<List<string>> IdsAsync<T>(EntityQuery<T> query)
        where T : class => QueryTests.IdsAsync(query, limit: 2);

    [OrderedIndex(nameof(From), nameof(To), nameof(Rank), IsUnique = true)]
    public sealed class Job<TPhase>
        where TPhase : struct
    {
        public TPhase From { get; set; }
        public TPhase? To { get; set; }
        public int Rank { get; set; }
    }

    public sealed class Numbered
    {
        public int Number { get; set; }
    }

    [OrderedIndex(nameof(Number), IsUnique = true)]
    public sealed class Renumbered
    {
        public int Number { get; set; }
        public string? Note { get; set; }

        [MigrationStep(1)]
        internal static void Shift(JsonObject json) => json["number"] = (int)json["number"]! + 1;
    }

    [OrderedIndex(nameof(Name), IsUnique = true)]
    [OrderedIndex(nameof(Score))]
    public sealed class Named
    {
        [Indexed] public string? Name { get; set; }
        public double? Score { get; set; }
        public bool IsSet { get; set; }
    }

    [OrderedIndex(nameof(Total), IsUnique = true)]
    public sealed class Summed : IJsonOnDeserialized
    {
        public List<int> Parts { get; set; } = [];
        [Indexed] public int Total { get; private set; }

        public static Summed Of(params List<int> parts) => new() { Parts = parts, Total = parts.Sum() };

        public void OnDeserialized() => Total += Parts.Sum();
    }
}
