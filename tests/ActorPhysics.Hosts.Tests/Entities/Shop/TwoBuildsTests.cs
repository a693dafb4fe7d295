using System.Text.Json.Nodes;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Types;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using static ActorPhysics.Hosts.Tests.Entities.EntityMigrationTests;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

/// <summary>Unique values and queries while the node has an earlier build than a client, whose transactions run its own handlers.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class TwoBuildsTests(TwoBuildsTests.EarlierNode node) : IClassFixture<TwoBuildsTests.EarlierNode>
{
    public enum Color { Red, Grey }

    public enum RespeltColor { Red, Gray, Grey = Gray }

    public enum FurtherColor { Red, Grey, Blue }

    private EntityClient Earlier => node.Cluster.EntitiesOf(1);

    [Fact]
    public async Task A_state_whose_step_throws_keeps_the_value_that_the_step_would_give_it()
    {
        await Earlier.Get("throwing", "bad").AskAsync(new Member { Email = " Cher@Example.com", Name = "Cher" });
        EntityClient lowering = await LaterAsync<Lowering>("throwing");
        EntityClient renaming = await LaterAsync<Renaming>("throwing");

        Assert.Contains("'throwing/bad'", await IsInDoubtAsync(() => PutAsync(lowering, "rival", new Lowering { Email = "cher@example.com" })));
        await IsInDoubtAsync(() => PutAsync(renaming, "rival", new Renaming { Login = " Cher@Example.com" }));
        await PutAsync(lowering, "other", new Lowering { Email = "ben@example.com" });
    }

    [Fact]
    public async Task The_earlier_build_gives_out_no_value_that_a_later_step_may_have_changed()
    {
        await PutAsync(await LaterAsync<Lowering>("stepped"), "anna", new Lowering { Email = "anna@example.com" });
        var rival = new Member { Email = "Anna@example.com" };
        EntityClient remote = EntityClient.Remote(await node.Cluster.ConnectAsync()).WithTimeout(Customers.Patience);

        await IsInDoubtAsync(() => Earlier.Get("stepped", "rival").AskAsync(rival));
        await IsInDoubtAsync(() => remote.TransactAsync(transaction => transaction.Get("stepped", "rival").AskAsync(rival)));
    }

    [Fact]
    public async Task A_later_step_on_other_members_leaves_the_earlier_build_its_unique_values()
    {
        await PutAsync(await LaterAsync<OutdatedStateTests.Named>("unrelated"), "anna", new OutdatedStateTests.Named { Email = "anna" });

        RefusedException refusal =
            await Assert.ThrowsAsync<RefusedException>(() => Earlier.Get("unrelated", "rival").AskAsync(new Member { Email = "anna" }));
        Assert.Equal(RefusalKind.ValueTaken, refusal.Kind);
        Assert.Equal(
            RefusalKind.Other,
            Assert.Throws<RefusedException>(() => Outcomes.ReplyOf(new RefusedException(refusal.Message)).Unwrap(codec: null)).Kind);
        await Earlier.Get("unrelated", "ben").AskAsync(new Member { Email = "ben" });
    }

    [Fact]
    public async Task The_earlier_build_tells_a_respelt_name_of_an_enum_from_an_added_one()
    {
        await PutAsync(await LaterAsync<Seat<RespeltColor>>("seat"), "gray", new Seat<RespeltColor> { Color = RespeltColor.Gray, Number = 1 });
        await PutAsync(await LaterAsync<Seat<FurtherColor>>("seat"), "blue", new Seat<FurtherColor> { Color = FurtherColor.Blue, Number = 2 });

        await IsInDoubtAsync(() => Earlier.Get("seat", "rival").AskAsync(new Seat<Color> { Color = Color.Grey, Number = 1 }));
        await Earlier.Get("seat", "other").AskAsync(new Seat<Color> { Color = Color.Grey, Number = 2 });
    }

    [Fact]
    public async Task Builds_that_spell_a_value_differently_share_a_lock_for_it()
    {
        Assert.Single((await LocksAsync(new Member { Email = " Anna" })).Intersect(await LocksAsync(new Lowering { Email = "anna" })));
        Assert.Single((await LocksAsync(new Seat<Color> { Color = Color.Grey }))
            .Intersect(await LocksAsync(new Seat<RespeltColor> { Color = RespeltColor.Gray })));
        Assert.Single(await LocksAsync(new Member { Email = "anna" }));

        async Task<IEnumerable<ByteString>> LocksAsync<T>(T state)
            where T : class, new()
        {
            EntityType type = (await LaterAsync<T>("empty")).States<T>().Type;
            GainedValue[] gained = UniqueValues.GainedBy(type, ByteString.Empty, type.WithStamp(type.StateCodec.Write(state).Json));
            UniqueClaim[] claims = await UniqueValues.ClaimAsync(Earlier.Caller, type, type.KeyOf("a"), gained, Customers.Patience);
            return UniqueValues.StepsOfLocks(claims, () => 1).Select(step => ByteString.CopyFrom(step.Key.Span))
                .Except(claims.Select(claim => claim.TimeAnchor));
        }
    }

    [Fact]
    public async Task More_outdated_states_than_fit_a_page_cost_a_query_no_current_state()
    {
        EntityClient later = await LaterAsync<Lowering>("large");
        string large = $"Anna {new string('x', 200_000)}";
        string[] ids = [.. Enumerable.Range(0, 90).Select(i => $"{i:00}")];
        await Task.WhenAll(ids[..24].Select(id => Earlier.Get("large", id).AskAsync(new Unindexed { Email = $"{id[1]}X{id}", Name = large })));
        EntityType type = later.States<Lowering>().Type;
        await Task.WhenAll(ids[24..].Select(id => StoreAsync(type, id, new Lowering { Email = $"{id[1]}x{id}" })));

        var seen = new OutdatedStateTests.SeenIds();
        await using ServiceProvider services = new ServiceCollection().AddSingleton<IEntityReadFilter>(seen).BuildServiceProvider();
        EntityStates<Lowering> members =
            EntityClient.Remote(await node.Cluster.ConnectAsync(), services).WithTimeout(Customers.Patience).States<Lowering>("large");
        await HostCluster.UntilAsync(async () => await members.CountOutdatedAsync() == 24);
        Assert.Equal(["50"], (await members.Where(member => member.Email == "0x50").ReadAsync()).Items.Keys);
        Assert.Equal([.. ids[..24], "50"], seen.Ids);

        EntityQuery<Lowering> sorted = members.OrderBy(member => member.Email);
        Assert.Equal(ids.OrderBy(id => id[1]), await QueryTests.IdsAsync(sorted, limit: 16));
        Assert.Equal(ids.Length, await sorted.CountAsync());
        await Assert.ThrowsAsync<RefusedException>(() => PutAsync(later, "rival", new Lowering { Email = "3x23" }));
    }

    private static Task<string> IsInDoubtAsync(Func<Task> call) => EntityCluster.FailsAsync(EntityFailure.IncompatibleState, call);

    private static Task PutAsync<T>(EntityClient entities, string id, T state)
        where T : class, new() => entities.TransactAsync(transaction => transaction.Get<Holder<T>>(id).AskAsync(state));

    /// <summary>Stores a state without the search for its unique value.</summary>
    private async Task StoreAsync(EntityType type, string id, object state)
    {
        var commit = new Commit { Version = 1, Outcomes = { new Outcome { State = type.WithStamp(type.StateCodec.Write(state).Json) } } };
        await Earlier.Caller.AskShardAsync(new EntityRequest { Key = type.KeyOf(id), Commit = commit }, Customers.Patience, CancellationToken.None);
    }

    private async Task<EntityClient> LaterAsync<T>(string type)
        where T : class, new() =>
        EntityCluster.OfOtherBuild(await node.Cluster.ConnectAsync(), machines => machines.AddEntity<Holder<T>>(type))
            .WithTimeout(Customers.Patience);

    public sealed class Unindexed
    {
        public string Email { get; set; } = "";
        public string Name { get; set; } = "";
    }

    [OrderedIndex(nameof(Email), IsUnique = true)]
    public sealed class Member
    {
        public string Email { get; set; } = "";
        public string Name { get; set; } = "";
    }

    [OrderedIndex(nameof(Email), IsUnique = true)]
    public sealed class Lowering
    {
        public string Email { get; set; } = "";
        public string Name { get; set; } = "";

        [MigrationStep(1)]
        internal static void Tidy(JsonObject json)
        {
            json["name"] = ((string)json["name"]!).Split(' ')[1];
            json["email"] = ((string)json["email"]!).Trim().ToLowerInvariant();
        }
    }

    [OrderedIndex(nameof(Login), IsUnique = true)]
    public sealed class Renaming
    {
        public string Login { get; set; } = "";
        public string Name { get; set; } = "";

        [MigrationStep(1)]
        internal static void Tidy(JsonObject json)
        {
            json["name"] = ((string)json["name"]!).Split(' ')[1];
            json["login"] = (string)json["email"]!;
            json.Remove("email");
        }
    }

    [OrderedIndex(nameof(Color), nameof(Number), IsUnique = true)]
    public sealed class Seat<TColor>
        where TColor : struct
    {
        public TColor Color { get; set; }
        public int Number { get; set; }
    }

    public sealed class Stepped : Entity<Member>
    {
        public void Handle(Member state) => State = state;
    }

    public sealed class Unrelated : Entity<Member>
    {
        public void Handle(Member state) => State = state;
    }

    public sealed class EarlierNode : IAsyncLifetime
    {
        internal HostCluster Cluster { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            Cluster = await Customers.StartAsync(Host.Akka, machines => machines
                .AddEntity<Holder<Member>>("throwing").AddEntity<Stepped>("stepped").AddEntity<Unrelated>("unrelated")
                .AddEntity<Holder<Seat<Color>>>("seat").AddEntity<Holder<Unindexed>>("large"));
            await Cluster.UntilEntitiesAreCurrentAsync();
        }

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }
}
