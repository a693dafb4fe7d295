using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client.Backup;
using ActorPhysics.Client.Control;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using static ActorPhysics.Hosts.Tests.Entities.EntityCluster;

namespace ActorPhysics.Hosts.Tests.Entities;

/// <summary>What a build makes of the states, timers and messages that another one stored.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class EntityMigrationTests
{
    public enum Stage { Open, Paid }

    public enum LongerStage { Open, Paid, Sent }

    [Theory]
    [InlineData(Host.SeveralLoops)]
    [InlineData(Host.Akka)]
    public async Task The_sweep_waits_for_the_last_node_and_then_rewrites_each_state_once(Host host)
    {
        const int Count = 700;
        HashSet<int> deployed = [];
        void Register(int node, StateMachineRegistry machines) =>
            _ = deployed.Contains(node) ? machines.AddEntity<Holder<InCents>>("price") : machines.AddEntity<Holder<Keyed<int>>>("price");
        await using HostCluster cluster = await New(host, Register).StartAsync();
        await Task.WhenAll(Enumerable.Range(0, Count).Select(i => PutAsync(cluster.EntitiesOf(1), $"{i:000}", i == 0 ? -1 : i)));
        string token = (await cluster.EntitiesOf(1).States<Keyed<int>>().WatchAsync("001").FirstAsync()).Token;
        async Task DeployAsync(int node)
        {
            await cluster.StopAsync(node);
            deployed.Add(node);
            await cluster.StartAsync(node);
        }

        await DeployAsync(1);
        await DeployAsync(2);
        var control = new ControlClient(await cluster.ConnectAsync(1, 2));
        await HostCluster.UntilAsync(async () => (await control.SplitIntoAsync("entities", 5)).IsSo);
        EntityStates<InCents> prices = cluster.EntitiesOf(1).States<InCents>().SkipUnreadable(each => Assert.Equal("000", each.Id));
        Assert.Equal(["005"], (await prices.FindAsync(price => price.Key, 500)).Items.Keys);
        Assert.Equal(Count, await prices.CountOutdatedAsync());
        Assert.Equal(Count, (await cluster.EntitiesOf(3).States<Keyed<int>>().ListAsync(limit: 1000)).Items.Count);

        await DeployAsync(3);
        await HostCluster.UntilAsync(async () => (await control.MergeIntoAsync("entities", 4)).IsSo);
        await HostCluster.UntilAsync(async () => await prices.CountOutdatedAsync() == 1);

        EntityPage<InCents> all = await prices.ListAsync(limit: 1000);
        Assert.Equal(Enumerable.Range(1, Count - 1).Select(i => 100 * i), all.Items.Values.Select(price => price.Key));
        Assert.Equal(["005"], (await prices.FindAsync(price => price.Key, 500, asOfOneMoment: true)).Items.Keys);
        Assert.Contains("700 entities, 0 timers, 0 overdue, 1 states to rewrite", await cluster.SucceedsAsync("entities", "list"));
        await cluster.EntitiesOf(1).Get<Holder<InCents>>("001").AskAsync(new InCents { Key = 7 });
        Assert.Equal(7, (await prices.WatchAsync("001", token).FirstAsync()).State!.Key);
    }

    [Fact]
    public async Task A_search_agrees_with_the_states_whichever_build_stored_them()
    {
        static void Register(int _, StateMachineRegistry machines) =>
            machines.AddEntity<Holder<Keyed<int>>>("number").AddEntity<Holder<Keyed<string>>>("text").AddEntity<Holder<Keyed<Stage>>>("stage");
        await using HostCluster cluster = await New(Host.Standalone, Register, nodes: 1).StartAsync();
        EntityClient earlier = cluster.EntitiesOf(1);
        Client.ActorPhysicsClient connection = await cluster.ConnectAsync();
        EntityStates<T> Later<T>(string type)
            where T : class, new() => new EntityClient(connection, machines => machines.AddEntity<Holder<T>>(type)).States<T>();
        var id = Guid.Parse("abcdefab-0000-0000-0000-000000000000");
        await Task.WhenAll(Enumerable.Range(0, 60).Select(i => PutAsync(earlier, $"{i:00}", i % 20 == 0 ? 1 : 0)));
        await Task.WhenAll(PutAsync(earlier, "a", "paid"), PutAsync(earlier, "b", "PAID"), PutAsync(earlier, "c", id.ToString().ToUpperInvariant()));
        await Task.WhenAll(PutAsync(earlier, "named", Stage.Paid), PutAsync(earlier, "unnamed", (Stage)2));
        await HostCluster.UntilAsync(async () => await earlier.States<Keyed<Stage>>().CountOutdatedAsync() == 0);

        EntityPage<Keyed<Stage>> first = await Later<Keyed<Stage>>("number").FindAsync(each => each.Key, Stage.Paid, limit: 2);
        EntityPage<Keyed<Stage>> second = await Later<Keyed<Stage>>("number").FindAsync(each => each.Key, Stage.Paid, first.Next, limit: 2);
        Assert.Equal(["00", "20"], first.Items.Keys);
        Assert.Equal(("40", null), (Assert.Single(second.Items).Key, second.Next));
        Assert.Equal(["a", "b"], (await Later<Lowered>("text").FindAsync(each => each.Key, "paid")).Items.Keys);
        Assert.Equal(["a"], (await Later<RenamedTwice>("text").FindAsync(each => each.Code, "paid")).Items.Keys);
        Assert.Equal(["c"], (await Later<Keyed<Guid>>("text").SkipUnreadable(_ => { }).FindAsync(each => each.Key, id)).Items.Keys);
        Assert.Equal(["unnamed"], (await Later<Keyed<LongerStage>>("stage").FindAsync(each => each.Key, LongerStage.Sent)).Items.Keys);
        Assert.Equal(0, await Later<Keyed<LongerStage>>("stage").CountOutdatedAsync());
        Assert.Contains("'number/00'", await UnreadableAsync(() => Later<Keyed<string>>("number").FindAsync(each => each.Key, "1")));

        EntityStates<Keyed<Stage>> strict = Later<Keyed<Stage>>("text");
        await PutAsync(earlier, "d", "Paid");
        Assert.Contains("'text/c'", await UnreadableAsync(() => strict.GetAsync("c")));
        Assert.Contains("'text/c'", await UnreadableAsync(() => strict.ListAsync()));
        Assert.Contains("'text/c'", await UnreadableAsync(() => strict.FindAsync(each => each.Key, Stage.Paid)));
        Assert.Contains("'text/c'", await UnreadableAsync(async () => await strict.WatchAllAsync().Take(4).ToListAsync()));
        List<string> skipped = [];
        EntityStates<Keyed<Stage>> lenient = strict.SkipUnreadable(each => skipped.Add(each.Id));
        Assert.Equal(["a", "b", "d"], (await lenient.ListAsync()).Items.Keys);
        Assert.Equal(["a", "b", "d"], (await lenient.FindAsync(each => each.Key, Stage.Paid)).Items.Keys);
        Assert.Equal(["a", "b", "d"], await lenient.WatchAllAsync().Take(3).Select(change => change.Id).ToListAsync());
        Assert.Equal(["c", "c", "c"], skipped);
    }

    [Fact]
    public async Task A_backup_check_lists_what_a_build_cannot_read()
    {
        await using HostCluster cluster = await New(Host.Standalone, (_, machines) => machines.AddEntity<Busy>("busy"), nodes: 1).StartAsync();
        await cluster.EntitiesOf(1).Get<Busy>("good").AskAsync(new Keyed<int> { Key = 1 });
        await cluster.EntitiesOf(1).Get<Busy>("bad").AskAsync(new Keyed<int> { Key = -1 });
        string file = Path.Combine(cluster.Folder, "backup");
        var backup = new BackupClient(await cluster.ConnectAsync());
        await BackupFile.SaveAsync(file, output => backup.WriteAsync(output));
        EntityBackupCheck Check(Action<StateMachineRegistry> register) => EntityBackupCheck.Run(file, register);

        EntityBackupCheck later = Check(machines => machines.AddEntity<LaterBusy>("busy"));

        Assert.Equal((2, 2, 2), (later.States, later.Timers, later.Messages));
        Assert.Equal(["bad message Ping", "bad state", "bad timer 'later'"], later.Unreadable.Select(each => $"{each.Id} {each.Part}"));
        Assert.Contains("busy/bad, state: The state InCents cannot be read", Assert.Throws<EntityException>(later.ThrowIfUnreadable).Message);
        Assert.Empty(Check(machines => machines.AddEntity<Busy>("busy")).Unreadable);
        Assert.Equal(6, Check(machines => machines.AddEntity<Busy>("renamed")).Unreadable.Count);
    }

    private static Task PutAsync<T>(EntityClient entities, string id, T key) =>
        entities.Get<Holder<Keyed<T>>>(id).AskAsync(new Keyed<T> { Key = key, IsSet = true });

    private static Task<string> UnreadableAsync(Func<Task> read) => FailsAsync(EntityFailure.IncompatibleState, read);

    public sealed class Holder<TState> : Entity<TState>
        where TState : class, new()
    {
        public void Handle(TState state) => State = state;
    }

    public sealed class Keyed<T>
    {
        [Indexed]
        public T? Key { get; set; }
        public bool IsSet { get; set; }
    }

    [RemovedMember("isSet")]
    public sealed class InCents
    {
        [Indexed]
        public int Key { get; set; }

        [MigrationStep(1)]
        internal static void FromEuros(JsonObject json) => json["key"] = 100 * (uint)json["key"]!;
    }

    public sealed class RenamedTwice
    {
        [Indexed]
        [FormerName("label")]
        [FormerName("key")]
        public string? Code { get; set; }
    }

    public sealed class Lowered
    {
        [Indexed]
        [JsonConverter(typeof(LoweringConverter))]
        public string? Key { get; set; }
    }

    public sealed class LoweringConverter : JsonConverter<string>
    {
        public override string Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetString()!.ToLowerInvariant();

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToLowerInvariant());
    }

    public sealed class Busy : Entity<Keyed<int>>
    {
        public void Handle(Keyed<int> state)
        {
            State = state;
            SetTimer("later", TimeSpan.FromDays(1), new Ping(state.Key));
            Send<Busy>(Id, new Ping(state.Key));
        }

        public void Handle(Ping ping) => throw new IOException($"{Id} leaves {ping} in the outbox");

        public sealed record Ping(int Count);
    }

    public sealed class LaterBusy : Entity<InCents>
    {
        public void Handle(Ping ping) => State.Key = (int)ping.Count;

        public sealed record Ping(uint Count);
    }
}
