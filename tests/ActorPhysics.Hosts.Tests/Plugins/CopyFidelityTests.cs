using System.Text;
using ActorPhysics.Akka.Plugins;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Persistence.Sql;
using Akka.Serialization;
using static ActorPhysics.Hosts.Tests.Plugins.PluginSystem;

namespace ActorPhysics.Hosts.Tests.Plugins;

/// <summary>The tool's actor system has none of the application's actors, and an older serializer.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class CopyFidelityTests(RemoteFixture fixture) : IClassFixture<RemoteFixture>
{
    private const string Ours = "actorphysics";

    private static readonly PersistencePlugins Files = PersistencePlugins.Sql with { SnapshotStore = "akka.persistence.snapshot-store.local" };

    private readonly string _name = $"{Guid.NewGuid():N}";

    [Theory]
    [InlineData("sql", Ours)]
    [InlineData(Ours, "sql")]
    public async Task A_copy_keeps_actor_references_unknown_members_manifests_tags_and_timestamps(string from, string to)
    {
        using ActorSystem application = await CreateAsync<NoteSerializer>();
        using ActorSystem tool = await CreateAsync<OlderNoteSerializer>();
        Entity entity = await Entity.StartAsync(application, "id", plugin: from);
        var subscribed = new Subscribed([entity.Actor]);
        await entity.PersistAsync(Tag(new Note("text", "added later"), "a;b", "c"), subscribed);
        SnapshotMetadata first = await entity.SaveAsync(new Note("state", "added later"));
        await entity.PersistAsync("last");
        await entity.SaveAsync(subscribed);

        Assert.Equal("1 persistence ids, 3 events, 2 snapshots, 0 problems", $"{await new PersistenceCopy(tool, PluginsOf(from), PluginsOf(to)).FinishAsync(CancellationToken.None)}");

        List<object> events = (await Entity.StartAsync(application, "id", new Recovery(SnapshotSelectionCriteria.None), to)).Recovered.Events;
        Assert.Equal(new Note("text", "added later"), events[0]);
        Assert.Equal(entity.Actor, Assert.Single(Assert.IsType<Subscribed>(events[1]).Listeners));
        Assert.Equal(entity.Actor, Assert.Single(Assert.IsType<Subscribed>((await Entity.StartAsync(application, "id", plugin: to)).Recovered.Snapshot?.Snapshot).Listeners));
        SnapshotOffer? offer = (await Entity.StartAsync(application, "id", new Recovery(new SnapshotSelectionCriteria(2)), to)).Recovered.Snapshot;
        Assert.Equal((first.Timestamp, new Note("state", "added later")), (offer?.Metadata.Timestamp, offer?.Snapshot));
        Assert.Equal(await TaggedAsync(from), await TaggedAsync(to));

        async Task<long> TaggedAsync(string plugin) =>
            Assert.Single(await application.RunAsync(application.Queries<ICurrentEventsByTagQuery>(plugin).CurrentEventsByTag("a;b", Offset.NoOffset()))).Timestamp;
    }

    [Fact]
    public async Task Verification_sees_differences_that_the_tools_own_types_hide()
    {
        using ActorSystem application = await CreateAsync<NoteSerializer>();
        using ActorSystem tool = await CreateAsync<OlderNoteSerializer>();
        foreach (string plugin in (string[])["sql", Ours])
        {
            Entity entity = await Entity.StartAsync(application, "reference", plugin: plugin);
            await entity.PersistAsync(new Subscribed([plugin == Ours ? application.DeadLetters : entity.Actor]));
            await (await Entity.StartAsync(application, "member", plugin: plugin)).PersistAsync(new Note("text", plugin));
            await (await Entity.StartAsync(application, "snapshot", plugin: plugin)).SaveAsync(new Note("text", plugin));
            await (await Entity.StartAsync(application, "time", plugin: plugin)).PersistAsync("same");
        }

        CopyReport report = await new PersistenceCopy(tool, PersistencePlugins.Sql, PersistencePlugins.ActorPhysics) { IgnoreTimestamps = true }.VerifyAsync(CancellationToken.None);
        Assert.Equal(["member", "reference", "snapshot"], report.Problems.Keys);
        report = await new PersistenceCopy(tool, PersistencePlugins.Sql, PersistencePlugins.ActorPhysics).VerifyAsync(CancellationToken.None);
        Assert.Contains(nameof(PersistenceCopy.IgnoreTimestamps), report.Problems["time"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_store_that_takes_only_objects_gets_none_that_would_change()
    {
        using ActorSystem application = await CreateAsync<NoteSerializer>();
        using ActorSystem tool = await CreateAsync<OlderNoteSerializer>();
        await (await Entity.StartAsync(application, "plain")).SaveAsync("state");
        await (await Entity.StartAsync(application, "member")).SaveAsync(new Note("text", "added later"));
        Entity subscribed = await Entity.StartAsync(application, "reference");
        await subscribed.SaveAsync(new Subscribed([subscribed.Actor]));

        Assert.Equal(["member", "reference"], (await new PersistenceCopy(tool, PersistencePlugins.ActorPhysics, Files).CopyAsync(CancellationToken.None)).Problems.Keys);
        var lenient = new PersistenceCopy(tool, PersistencePlugins.ActorPhysics, Files) { AllowReserialization = true };
        Assert.Contains("dead letters", Assert.Single((await lenient.CopyAsync(CancellationToken.None)).Problems).Value, StringComparison.Ordinal);
        Assert.Equal(["reference"], (await lenient.VerifyAsync(CancellationToken.None)).Problems.Keys);
        Assert.Equal(["member", "reference"], (await new PersistenceCopy(tool, PersistencePlugins.ActorPhysics, Files).VerifyAsync(CancellationToken.None)).Problems.Keys);
    }

    [Fact]
    public async Task Another_plugins_bytes_are_copied_unless_one_object_stands_for_different_ones()
    {
        using ActorSystem application = await CreateAsync<NoteSerializer>();
        using ActorSystem tool = await CreateAsync<OlderNoteSerializer>();
        Entity kept = await Entity.StartAsync(application, "kept", plugin: "local", journal: "sql");
        await kept.SaveAsync(new Note("text", "added later"));
        Entity blank = await Entity.StartAsync(application, "blank", plugin: "local", journal: "sql");
        foreach (Note note in (Note[])[new("", "one"), new("", "two")])
        {
            await blank.PersistAsync(note);
            await blank.SaveAsync(note);
        }

        CopyReport report = await new PersistenceCopy(tool, Files, PersistencePlugins.ActorPhysics) { AdditionalIds = ["kept"] }.CopyAsync(CancellationToken.None);
        Assert.Contains(nameof(PersistenceCopy.AllowReserialization), Assert.Single(report.Problems).Value, StringComparison.Ordinal);
        Assert.Equal(new Note("text", "added later"), (await Entity.StartAsync(application, "kept")).Recovered.Snapshot?.Snapshot);
        Assert.Empty((await new PersistenceCopy(tool, Files, PersistencePlugins.ActorPhysics) { AllowReserialization = true }.FinishAsync(CancellationToken.None)).Problems);
    }

    private static PersistencePlugins PluginsOf(string name) => name == Ours ? PersistencePlugins.ActorPhysics : PersistencePlugins.Sql;

    private async Task<ActorSystem> CreateAsync<TSerializer>()
    {
        string hocon = PluginSystem.Ours(fixture.Cluster, $"space = s{_name}") + Sql(fixture.Folder, _name) + $$"""
            akka { loglevel = off, stdout-loglevel = off }
            akka.persistence.snapshot-store.local.dir = {{System.Text.Json.JsonSerializer.Serialize(Path.Combine(fixture.Folder, _name))}}
            akka.actor.serializers.notes = "{{typeof(TSerializer).AssemblyQualifiedName}}"
            akka.actor.serialization-bindings { "{{typeof(Note).FullName}}, ActorPhysics.Hosts.Tests" = notes }
            """;
        var system = ActorSystem.Create(typeof(TSerializer).Name, ConfigurationFactory.ParseString(hocon).WithFallback(SqlPersistence.DefaultConfiguration));

        // The SQL read journal gives its journal only five seconds to start.
        await Entity.StartAsync(system, "unused", plugin: "sql");
        return system;
    }

    public sealed record Subscribed(List<IActorRef> Listeners);

    public sealed record Note(string Text, string Extra);

    public class NoteSerializer(ExtendedActorSystem owner) : SerializerWithStringManifest(owner)
    {
        public override int Identifier => 7001;

        public override string Manifest(object o) => "note-2";

        public override byte[] ToBinary(object obj) => Encoding.UTF8.GetBytes($"{((Note)obj).Text}|{((Note)obj).Extra}");

        public override object FromBinary(byte[] bytes, string manifest) =>
            Encoding.UTF8.GetString(bytes).Split('|') is [var text, var extra] && manifest == "note-2" ? new Note(text, extra) : new Note("", manifest);
    }

    /// <summary>Knows no <see cref="Note.Extra"/>, and reads all notes without text as one object.</summary>
    public sealed class OlderNoteSerializer(ExtendedActorSystem owner) : NoteSerializer(owner)
    {
        private static readonly Note Blank = new("", "");

        public override string Manifest(object o) => "note-1";

        public override object FromBinary(byte[] bytes, string manifest) => Encoding.UTF8.GetString(bytes).Split('|')[0] is { Length: > 0 } text ? new Note(text, "") : Blank;
    }
}
