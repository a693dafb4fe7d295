using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Plugins;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using static ActorPhysics.Hosts.Tests.Plugins.PluginSystem;

namespace ActorPhysics.Hosts.Tests.Plugins;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class PersistenceCopyTests(RemoteFixture fixture) : IClassFixture<RemoteFixture>
{
    [Theory]
    [InlineData("sql", "actorphysics")]
    [InlineData("actorphysics", "sql")]
    public async Task A_copy_resumes_follows_its_source_and_notices_differences(string from, string to)
    {
        string stores = Ours(fixture.Cluster, $"space = from-{from}") + Sql(fixture.Folder, from);
        using ActorSystem application = Create(stores + Adapters(from) + Adapters(to));
        using ActorSystem tool = Create(stores);
        Task<Entity> Start(string id, string plugin) => Entity.StartAsync(application, id, plugin: plugin);

        (Entity busy, Entity compacted, Entity eventless) = (await Start("busy", from), await Start("compacted", from), await Start("eventless", from));
        await busy.PersistAsync("deleted later", new Pair("a", "b"));
        await busy.SaveAsync("deleted later");
        await compacted.PersistAsync("x", "y");
        await compacted.SaveAsync("xy");
        await compacted.DeleteAsync(2);
        await eventless.SaveAsync("state");
        Assert.Throws<PhysicsConfigurationException>(() => new PersistenceCopy(application, PluginsOf(from), PluginsOf(to)));

        // The SQL read journal gives its journal only five seconds to start.
        await Entity.StartAsync(tool, "unused", plugin: "sql");
        using var interruption = new CancellationTokenSource();
        var interrupted = new PersistenceCopy(tool, PluginsOf(from), PluginsOf(to)) { Parallelism = 1, Progress = new Interrupter(interruption) };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => interrupted.CopyAsync(interruption.Token));
        var copy = new PersistenceCopy(tool, PluginsOf(from), PluginsOf(to)) { IgnoreManifests = true };
        Assert.Equal(2, (await copy.VerifyAsync(CancellationToken.None)).Problems.Count);
        Assert.Empty((await copy.CopyAsync(CancellationToken.None)).Problems);

        // The copy has not fenced the writer. These events fill more than a page, and a page more than a command.
        object[] more = [.. Enumerable.Range(0, 300).Select(number => $"{number}".PadRight(2500))];
        Assert.Empty(await busy.TryPersistAsync([.. more.Chunk(100)]));
        await busy.DeleteAsync(1);
        await busy.CallAsync<DeleteSnapshotSuccess>(self => self.DeleteSnapshot(2));
        Assert.Equal("3 persistence ids, 301 events, 2 snapshots, 0 problems", $"{await copy.FinishAsync(CancellationToken.None)}");
        Assert.Equal(to == "sql" ? ["busy"] : [], (await new PersistenceCopy(tool, PluginsOf(from), PluginsOf(to)).VerifyAsync(CancellationToken.None)).Problems.Keys);

        Entity moved = await Start("busy", to);
        Recovered state = (await Start("compacted", to)).Recovered;
        Assert.Equal(["a", "b", .. more], moved.Recovered.Events);
        Assert.Equal(("xy", 0, 2L), ((string?)state.Snapshot?.Snapshot, state.Events.Count, state.Highest));
        Assert.Equal("state", (await Start("eventless", to)).Recovered.Snapshot?.Snapshot);
        Assert.Single(await tool.RunAsync(tool.Queries<ICurrentEventsByTagQuery>(to).CurrentEventsByTag("a", Offset.NoOffset())));

        await moved.PersistAsync("one history");
        await busy.PersistAsync("another");
        Assert.Equal(["busy"], (await copy.VerifyAsync(CancellationToken.None)).Problems.Keys);
        Assert.Contains("not from the source", (await copy.FinishAsync(CancellationToken.None)).Problems["busy"], StringComparison.Ordinal);

        // The source now lacks an event and a snapshot of the target, and has another version of a second snapshot.
        await busy.DeleteAsync(303);
        await compacted.CallAsync<DeleteSnapshotSuccess>(self => self.DeleteSnapshot(2));
        await (await Start("eventless", to)).SaveAsync("newer");
        var rerun = new PersistenceCopy(tool, PluginsOf(from), PluginsOf(to));
        Assert.Equal(["busy", "compacted", "eventless"], (await rerun.CopyAsync(CancellationToken.None)).Problems.Keys);
        Assert.Equal("one history", (await Start("busy", to)).Recovered.Events[^1]);
        Assert.Equal("xy", (await Start("compacted", to)).Recovered.Snapshot?.Snapshot);
        Assert.Equal("newer", (await Start("eventless", to)).Recovered.Snapshot?.Snapshot);
        Assert.Empty((await new PersistenceCopy(tool, PluginsOf(from), PluginsOf(to)) { TargetIsUnused = true }.FinishAsync(CancellationToken.None)).Problems);
    }

    private static PersistencePlugins PluginsOf(string name) => name == "sql" ? PersistencePlugins.Sql : PersistencePlugins.ActorPhysics;

    private sealed class Interrupter(CancellationTokenSource interruption) : IProgress<string>
    {
        public void Report(string value) => interruption.Cancel();
    }
}
