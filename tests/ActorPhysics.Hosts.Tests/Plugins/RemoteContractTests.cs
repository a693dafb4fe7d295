using ActorPhysics.Akka;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Plugins;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Streams;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Hosting;
using Akka.Persistence.Query;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using static ActorPhysics.Hosts.Tests.Plugins.PluginSystem;

namespace ActorPhysics.Hosts.Tests.Plugins;

/// <summary>The contract over TCP, and what our plugins promise beyond it.</summary>
public sealed class RemoteContractTests(RemoteFixture fixture) : PluginContract(fixture), IClassFixture<RemoteFixture>
{
    private const string Space = "akka-persistence";
    private const string ReadOnly = "actorphysics-read-only";

    private readonly HostCluster _cluster = fixture.Cluster;

    private ActorPhysicsReadJournal Queries => Actors.Queries<ActorPhysicsReadJournal>();

    [Fact]
    public async Task A_recovery_in_the_same_system_fences_the_writer_before_anything_is_written()
    {
        Entity stale = await WriteAsync(Id, "a");
        Entity current = await StartAsync();

        Assert.IsType<WriterSupersededException>((await stale.CallAsync<DeleteMessagesFailure>(self => self.DeleteMessages(1))).Cause);
        await Assert.ThrowsAsync<WriterSupersededException>(() => stale.PersistAsync("stale"));
        await current.PersistAsync("b");
        Assert.Equal(["a", "b"], (await StartAsync()).Recovered.Events);
    }

    [Fact]
    public async Task A_recovery_in_a_system_set_up_by_Akka_Hosting_fences_the_writer()
    {
        Entity stale = await WriteAsync(Id, "a");
        using IHost host = await new HostBuilder()
            .ConfigureServices(services => services.AddAkka("other", akka => akka.WithActorPhysicsPersistence(options => options.ContactPoints = [$"{_cluster.AddressOf(1)}"])))
            .StartAsync();

        Assert.Equal(["a"], (await Entity.StartAsync(host.Services.GetRequiredService<ActorSystem>(), Id)).Recovered.Events);
        await Assert.ThrowsAsync<WriterSupersededException>(() => stale.PersistAsync("stale"));
        await host.StopAsync();
    }

    [Theory]
    [InlineData("actorphysics")]
    [InlineData("second")]
    public async Task Typed_options_set_up_adapters_health_checks_and_readers(string plugin)
    {
        string[] contactPoints = [$"{_cluster.AddressOf(1)}"];
        Action<AkkaPersistenceJournalBuilder> journal = each => each.AddEventAdapter<PairAdapter>("pairs", [typeof(Pair), typeof(StoredPair)]).WithHealthCheck(tags: ["own"]);
        Action<AkkaPersistenceSnapshotBuilder> snapshots = each => each.WithHealthCheck(tags: ["own"]);
        using IHost host = await new HostBuilder().ConfigureServices(services => services.AddAkka("typed", Configure).AddHealthChecks()).StartAsync();
        var system = host.Services.GetRequiredService<ActorSystem>();

        Entity writer = await Entity.StartAsync(system, Id, plugin: plugin);
        await writer.PersistAsync(new Pair("a", "b"));
        Assert.Equal(["v2:a", "v2:b"], (await Entity.StartAsync(system, Id, plugin: plugin, journal: $"{plugin}-read-only")).Recovered.Events);
        await writer.SaveAsync("state");

        Assert.NotEmpty(new StreamClient(await _cluster.ConnectAsync(), plugin).ListBlobsAsync(Id));
        Assert.IsType<Sequence>((await system.RunAsync(system.Queries<ActorPhysicsReadJournal>(plugin).CurrentEventsByTag("a")))[1].Offset);
        Assert.All(["journal", "snapshot-store"], kind => Assert.Equal($"akka.persistence.{kind}.{plugin}", system.Settings.Config.GetString($"akka.persistence.{kind}.plugin")));
        await HostCluster.UntilAsync(async () =>
            await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(check => check.Tags.Contains("own")) is { Status: HealthStatus.Healthy, Entries.Count: 2 });
        await host.StopAsync();

        void Configure(AkkaConfigurationBuilder akka) => _ = plugin == "second"
            ? akka.WithJournalAndSnapshot(
                new ActorPhysicsJournalOptions(identifier: plugin) { ContactPoints = contactPoints, Space = plugin, SequenceOffsets = true },
                new ActorPhysicsSnapshotOptions(identifier: plugin), journal, snapshots)
            : akka.WithActorPhysicsPersistence(options =>
                (options.ContactPoints, options.Space, options.SequenceOffsets, options.JournalBuilder, options.SnapshotBuilder) = (contactPoints, plugin, true, journal, snapshots));
    }

    [Fact]
    public async Task A_read_only_recovery_sees_the_snapshot_and_adapted_events_changes_nothing_and_fences_nobody()
    {
        Entity writer = await WriteAsync(Id, "a");
        await writer.SaveAsync("kept");
        await writer.PersistAsync(new Pair("b", "c"));

        Entity reader = await Entity.StartAsync(Actors, Id, journal: ReadOnly);
        Assert.Equal(("kept", "v2:bv2:c", 2), (reader.Recovered.Snapshot?.Snapshot, string.Concat(reader.Recovered.Events), reader.Recovered.Highest));
        await writer.PersistAsync("d");
        Assert.IsType<NotSupportedException>((await reader.CallAsync<SaveSnapshotFailure>(self => self.SaveSnapshot("other"))).Cause);
        Assert.IsType<NotSupportedException>((await reader.CallAsync<DeleteSnapshotFailure>(self => self.DeleteSnapshot(1))).Cause);
        Assert.IsType<NotSupportedException>((await reader.CallAsync<DeleteMessagesFailure>(self => self.DeleteMessages(2))).Cause);
        await Assert.ThrowsAsync<NotSupportedException>(() => reader.PersistAsync("other"));

        Recovered after = (await StartAsync()).Recovered;
        Assert.Equal(("kept", "v2:bv2:cd"), (after.Snapshot?.Snapshot, string.Concat(after.Events)));
    }

    [Fact]
    public async Task A_read_only_recovery_fails_if_the_writer_deletes_what_it_has_not_read()
    {
        Entity writer = await WriteAsync(Id, "a");
        await writer.SaveAsync("a");
        await writer.PersistAsync("b", "c");

        Exception overtaken = await Assert.ThrowsAsync<InvalidOperationException>(() => Entity.StartAsync(Actors, Id, journal: ReadOnly, onSnapshot: () => writer.DeleteAsync(2).Wait()));
        Assert.Contains("has deleted", overtaken.Message, StringComparison.Ordinal);
        Assert.Equal(["c"], (await Entity.StartAsync(Actors, Id, journal: ReadOnly)).Recovered.Events);
    }

    [Fact]
    public async Task Events_past_a_size_limit_or_refused_by_an_adapter_are_rejected_and_the_actor_goes_on()
    {
        // The first is past this node's limit, the second past that of any stream.
        List<Rejected> rejections = await (await StartAsync()).TryPersistAsync([[new byte[600_000]], ["a"], [new byte[10_000_000]], [new Pair("", "")], ["b"]]);

        Assert.Equal(3, rejections.Count);
        Assert.Equal(["a", "b"], (await StartAsync()).Recovered.Events);
    }

    [Fact]
    public async Task A_failed_save_spares_the_snapshot_with_the_same_number()
    {
        Entity entity = await WriteAsync(Id, "a");
        await entity.SaveAsync("kept");

        await entity.CallAsync<SaveSnapshotFailure>(self => self.SaveSnapshot(new MemoryStream()));
        Assert.Equal("kept", (await StartAsync()).Recovered.Snapshot?.Snapshot);
    }

    [Fact]
    public async Task Replaced_deleted_and_abandoned_snapshots_leave_no_parts()
    {
        var streams = new StreamClient(await _cluster.ConnectAsync(), Space);
        Entity entity = await WriteAsync(Id, "a");
        await streams.PutBlobAsync(Id, $"part/{1:D19}/{0:D19}-abandoned/1", new byte[1]);
        await entity.SaveAsync(new byte[100_000]);
        await entity.SaveAsync(new byte[100_000]);

        await entity.CallAsync<DeleteSnapshotSuccess>(self => self.DeleteSnapshot(1));
        Assert.Empty(streams.ListBlobsAsync(Id));
    }

    [Fact]
    public async Task Resuming_inside_an_event_that_an_adapter_divided_skips_nothing()
    {
        await WriteAsync(Id, new Pair(Id, "b"));
        EventEnvelope[] halves = await Actors.RunAsync(Queries.CurrentEventsByTag(Id));

        Assert.EndsWith("v2:b", await TextAsync(Queries.CurrentEventsByTag(Id, halves[0].Offset)), StringComparison.Ordinal);
        Assert.Empty(await TextAsync(Queries.CurrentEventsByTag(Id, halves[1].Offset)));
        Assert.Throws<ArgumentException>(() => Queries.AllEvents(Offset.Sequence(7)));
    }

    [Fact]
    public async Task A_stored_offset_and_the_writers_survive_a_shard_split()
    {
        Entity[] entities = await Task.WhenAll(Enumerable.Range(0, 30).Select(number => WriteAsync($"{Id}{number}", Tag("a", Id), Tag("b", Id))));
        EventEnvelope[] before = (await Actors.RunAsync(Queries.CurrentEventsByTag(Id)))[..31];
        await WriteAsync(Id, before[^1].Offset);

        Assert.True((await new ControlClient(await _cluster.ConnectAsync()).SplitIntoAsync(Space, 4)).IsSo);
        await Task.WhenAll(entities.Select(entity => entity.PersistAsync(Tag("c", Id))));

        EventEnvelope[] after = await Actors.RunAsync(Queries.CurrentEventsByTag(Id, (Offset)(await StartAsync()).Recovered.Events[0]));
        Assert.Equal(Enumerable.Repeat("abc", 30), before.Concat(after).GroupBy(each => each.PersistenceId, each => each.Event).Select(events => string.Concat(events)));
    }

    [Theory]
    [InlineData("contact-point = []", "contact-points")]
    [InlineData("contact-points = \"127.0.0.1:1\"", "must be a list")]
    [InlineData("contact-points = [\"127.0.0.1:x\"]", "host:port")]
    [InlineData("shards = 0", "at least 1")]
    [InlineData("request-timeout = soon", "request-timeout")]
    public async Task A_wrong_setting_is_named(string setting, string expected)
    {
        string journal = $"journal-{Guid.NewGuid():N}";
        Actors.Settings.InjectTopLevelFallback($"{journal} {{ {setting} }}");

        Exception wrong = await Assert.ThrowsAsync<PhysicsConfigurationException>(() => ActorPhysicsPersistence.Get(Actors).ReadyAsync(journal));
        Assert.Contains(expected, wrong.Message, StringComparison.Ordinal);
    }
}
