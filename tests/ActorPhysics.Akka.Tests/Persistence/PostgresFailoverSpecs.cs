using System.Collections.Immutable;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Receivers.Tests;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Sql.Config;
using Akka.TestKit.Xunit2;
using LinqToDB;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorPhysics.Akka.Tests.Persistence;

/// <summary>The plugins acknowledge only what a fail-over keeps, and stop when their database has gone back.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class PostgresFailoverSpecs
{
    private const string GoneBack = "gone back";
    private const string Catalogue = "a/1/snapshots";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    [PostgresTheory]
    [InlineData("on")]
    [InlineData("off")]
    public async Task A_node_whose_database_went_back_acknowledges_nothing_and_asks_for_a_restart(string deleteTrimmed)
    {
        using var database = new TestDatabase(postgres: true);
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(
            1, $"actorphysics.journal {database.Plugin}\nactorphysics.persistence.delete-trimmed = {deleteTrimmed}\nakka.loglevel = OFF");
        using var kit = new TestKit(cluster[1]);
        cluster[1].EventStream.Subscribe(kit.TestActor, typeof(ReplicaEnded));
        var counter = await PhysicsCluster.CounterAsync(cluster[1]);
        await counter.ApplyAsync(new Add(1));
        object? kept = await database.RunAsync("SELECT max(ordering) FROM actorphysics_journal");
        await counter.ApplyAsync(new Add(1));

        await database.RunAsync($"DELETE FROM actorphysics_journal WHERE ordering > {kept}");

        await Assert.ThrowsAsync<OperationException>(() => counter.ApplyAsync(new Add(1), TimeSpan.FromSeconds(1)));
        await kit.FishForMessageAsync<ReplicaEnded>(ended => ended.Reason.Contains(GoneBack, StringComparison.Ordinal), Patience);
        Assert.Equal(HealthStatus.Unhealthy, (await NodeHealthChecks.LiveAsync(cluster[1].GetActorPhysics(), default)).Status);
        Assert.Contains(GoneBack, await cluster[1].GetActorPhysics().StorageFailed.WaitAsync(Patience), StringComparison.Ordinal);
    }

    [PostgresTheory]
    [InlineData("DELETE FROM actorphysics_journal WHERE persistence_id = 'b'", "c", 1)]
    [InlineData("DELETE FROM actorphysics_journal WHERE persistence_id = 'a'", "a", 2)]
    [InlineData("UPDATE actorphysics_journal SET message = 'of a fenced system' WHERE persistence_id = 'a'", "a", 2)]
    [InlineData("DELETE FROM actorphysics_snapshot", "c", 1)]
    public async Task After_a_loss_nothing_is_written(string loss, string id, long number)
    {
        using var database = new TestDatabase(postgres: true);
        using var plugins = new Plugins($"actorphysics.journal {database.Plugin}");
        Assert.Null(await plugins.WriteAsync("a", 1) ?? await plugins.WriteAsync("b", 1) ?? await plugins.SaveAsync(Catalogue, SnapshotCatalogue.Empty));

        await database.RunAsync(loss);

        Assert.Contains(GoneBack, await plugins.WriteAsync(id, number), StringComparison.Ordinal);
        Assert.Contains(GoneBack, await plugins.SaveAsync("other", SnapshotCatalogue.Empty), StringComparison.Ordinal);
        Assert.Equal(0L, await database.RunAsync($"SELECT count(*) FROM actorphysics_journal WHERE persistence_id = '{id}' AND sequence_number = {number}"));
    }

    [PostgresFact]
    public async Task A_write_behind_a_row_that_was_never_acknowledged_fails_alone()
    {
        using var database = new TestDatabase(postgres: true);
        using var plugins = new Plugins($"actorphysics.journal {database.Plugin}");

        Assert.Contains("lacks row 1", await plugins.WriteAsync("a", 2), StringComparison.Ordinal);
        Assert.Null(await plugins.WriteAsync("a", 1));
    }

    [PostgresTheory]
    [InlineData(Catalogue)]
    [InlineData(Catalogue + "/7")]
    public async Task A_trim_does_not_rest_on_a_snapshot_that_another_database_lost(string lost)
    {
        using TestDatabase journal = new(postgres: true), snapshots = new(postgres: true);
        using var plugins = new Plugins($"actorphysics.journal {journal.Plugin}\nactorphysics.snapshot-store {snapshots.Plugin}");
        var trim = new RecordsDiscarded(1, default, default, default, 0);
        Assert.Null(await plugins.SaveAsync(Catalogue + "/7", new SnapshotPart(new byte[3])) ?? await plugins.SaveAsync(Catalogue, SnapshotCatalogue.Empty)
            ?? await plugins.SaveAsync("b/1/snapshots", SnapshotCatalogue.Empty) ?? await plugins.WriteAsync("a", 1, trim));

        await snapshots.RunAsync($"DELETE FROM actorphysics_snapshot WHERE persistence_id = '{lost}'");

        Assert.Contains(GoneBack, await plugins.WriteAsync("a", 2, trim), StringComparison.Ordinal);
    }

    [OwnPostgresFact]
    public async Task A_cancelled_commit_fails_and_so_does_loading_its_snapshot()
    {
        using var server = new OwnPostgres();
        string connection = $"{server.Connection};Options=-c client_min_messages=error";
        using var configured = new Plugins(SettingsOf(connection));
        var options = new MultiDataOptionsSetup();
        await server.RunAsync("CREATE SCHEMA application");
        Array.ForEach([PluginDatabase.Journal, PluginDatabase.SnapshotStore], id => options.AddDataOptions(id, new DataOptions().UseConnectionString("PostgreSQL.15", $"{connection};Search Path=application")));
        using var ofApplication = new Plugins(SettingsOf(server.Connection), options);
        Plugins[] both = [configured, ofApplication];
        foreach (Plugins plugins in both)
        {
            Assert.Null(await plugins.WriteAsync("a", 1) ?? await plugins.SaveAsync("a", SnapshotCatalogue.Empty));
        }

        await server.LoseStandbyAsync();
        List<string?> failures = [];
        foreach (Plugins plugins in both)
        {
            foreach (var call in (Func<Task<string?>>[])[() => plugins.WriteAsync("a", 2), () => plugins.SaveAsync(Catalogue, SnapshotCatalogue.Empty), () => plugins.LoadAsync("a")])
            {
                Task<string?> failure = call();
                await server.CancelWaitOfAsync(failure);
                failures.Add(await failure);
            }
        }

        Assert.All(failures, failure => Assert.Equal(PostgresSync.CancelledWait, failure));
        await server.DropStandbyAsync();
        Assert.Null(await configured.WriteAsync("a", 3) ?? await configured.LoadAsync("a"));
    }

    [OwnPostgresFact(needsPooler: true)]
    public async Task Commits_are_synchronous_behind_a_transaction_pooler_and_a_stronger_setting_stays()
    {
        using var server = new OwnPostgres();
        await server.RunAsync("ALTER ROLE tests SET synchronous_commit = off");
        using var pooled = new Plugins(SettingsOf(await server.StartPoolerAsync()));
        Assert.Null(await pooled.WriteAsync("a", 1) ?? await pooled.SaveAsync("a", SnapshotCatalogue.Empty));
        foreach (string table in (string[])["actorphysics_journal", "actorphysics_snapshot"])
        {
            await server.RunAsync($"ALTER TABLE {table} ADD mode TEXT; ALTER TABLE {table} ALTER mode SET DEFAULT current_setting('synchronous_commit')");
        }

        using var strict = new Plugins(SettingsOf($"{server.Connection};Options=-c synchronous_commit=remote_apply"));
        Assert.Null(await pooled.WriteAsync("b", 1) ?? await pooled.SaveAsync("b", SnapshotCatalogue.Empty) ?? await strict.WriteAsync("c", 1));

        Assert.Equal("on remote_apply", await server.RunAsync("SELECT string_agg(mode, ' ' ORDER BY persistence_id) FROM actorphysics_journal"));
        Assert.Equal("on", await server.RunAsync("SELECT string_agg(mode, ' ') FROM actorphysics_snapshot"));
    }

    private static string SettingsOf(string connection) => $$"""actorphysics.journal { provider-name = "PostgreSQL.15", connection-string = {{Quoted.Hocon(connection)}} }""";

    /// <summary>A node's two plugins without the node, so that only the test writes. Each call returns why it failed, or null.</summary>
    private sealed class Plugins : IDisposable
    {
        private readonly TestKit _kit;
        private readonly PersistenceExtension _persistence;

        public Plugins(string settings, MultiDataOptionsSetup? options = null)
        {
            Config config = ConfigurationFactory.ParseString($"{ClusterProvider.Settings}{settings}\nakka.loglevel = OFF");
            ActorSystemSetup setup = DatabaseSetup.AddTo(ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config.WithFallback(PhysicsSettings.ReferenceFor(config)))));
            _kit = new TestKit(ActorSystem.Create("plugins", options is null ? setup : setup.WithSetup(options)));
            setup.Get<DatabaseSetup>().Value.Apply(_kit.Sys, PhysicsSettings.Read(_kit.Sys.Settings.Config));
            _persistence = global::Akka.Persistence.Persistence.Instance.Apply(_kit.Sys);
        }

        public async Task<string?> WriteAsync(string id, long number, ReplicaEvent? recorded = null)
        {
            var stored = new Persistent(recorded ?? new IncarnationBegan(1, "a test"), number, id, sender: ActorRefs.NoSender);
            _persistence.JournalFor(PluginDatabase.Journal).Tell(new WriteMessages([new AtomicWrite(ImmutableList.Create<IPersistentRepresentation>(stored))], _kit.TestActor, actorInstanceId: 1));
            return (await _kit.FishForMessageAsync(answer => answer is WriteMessageSuccess or WriteMessageFailure, Patience) as WriteMessageFailure)?.Cause.Message;
        }

        public Task<string?> SaveAsync(string id, object snapshot) => AskStoreAsync(new SaveSnapshot(new SnapshotMetadata(id, 1, DateTime.UnixEpoch), snapshot));

        public Task<string?> LoadAsync(string id) => AskStoreAsync(new LoadSnapshot(id, SnapshotSelectionCriteria.Latest, long.MaxValue));

        public void Dispose() => _kit.Dispose();

        private async Task<string?> AskStoreAsync(object request) => await _persistence.SnapshotStoreFor(PluginDatabase.SnapshotStore).Ask<object>(request, Patience) switch
        {
            SaveSnapshotFailure failure => failure.Cause.Message,
            LoadSnapshotFailed failure => failure.Cause.Message,
            _ => null,
        };
    }
}
