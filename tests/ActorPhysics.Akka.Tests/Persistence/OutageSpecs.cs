using System.Collections.Immutable;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Receivers.Tests;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Akka.TestKit.Xunit2;

namespace ActorPhysics.Akka.Tests.Persistence;

public sealed class OutageSpecs
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public Task A_write_outlasts_an_outage_of_sqlite() => OutlastsAsync(postgres: false);

    [PostgresFact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public Task A_write_outlasts_an_outage_of_postgres() => OutlastsAsync(postgres: true);

    [Fact]
    public Task A_refused_write_fails_alone_on_sqlite() => FailsAloneAsync(postgres: false);

    [PostgresFact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public Task A_refused_write_fails_alone_on_postgres() => FailsAloneAsync(postgres: true);

    [PostgresFact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Connections_that_died_in_the_pool_fail_no_write()
    {
        using var database = new TestDatabase(postgres: true);
        using var kit = new TestKit(ActorSystem.Create("pool", BootstrapSetup.Create()
            .WithConfig($"{ClusterProvider.Settings}actorphysics.journal {database.Plugin}").WithActorPhysics(_ => { })));
        await kit.Sys.GetActorPhysics().Started.WaitAsync(Patience);
        Assert.Empty(await WriteAsync(kit, "a"));

        Assert.NotEqual(0L, await database.RunAsync(
            "SELECT count(pg_terminate_backend(pid, 30000)) FROM pg_stat_activity WHERE application_name = current_setting('application_name') AND pid <> pg_backend_pid()"));

        Assert.Empty(await WriteAsync(kit, "b"));
    }

    [Fact]
    public async Task A_journal_that_starts_during_an_outage_waits_and_then_finds_its_table()
    {
        using var database = new TestDatabase(postgres: false);
        using (var before = new TestKit(SqlSystems.CreateWith($"actorphysics.journal {database.Plugin}")))
        {
            Assert.Empty(await WriteAsync(before, "a"));
        }

        // A view of a missing table makes the search for existing data fail.
        await database.RunAsync("CREATE VIEW journal AS SELECT * FROM missing");
        using var kit = new TestKit(SqlSystems.CreateWith($"actorphysics.journal {database.Plugin}"));
        var errors = kit.CreateTestProbe();
        kit.Sys.EventStream.Subscribe(errors, typeof(Error));
        Task<List<string>> refused = WriteAsync(kit, "a", "b");
        await errors.ExpectMsgAsync<Error>(Patience);
        await database.RunAsync("DROP VIEW journal");

        Assert.Equal(["a"], await refused);
    }

    private static async Task OutlastsAsync(bool postgres)
    {
        // A breaker that opened would stay open beyond the end of the test.
        using var database = new TestDatabase(postgres);
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1, $$"""
            actorphysics.journal {{database.Plugin}}
            actorphysics { node.restart-pause = 10 ms, journal.circuit-breaker.reset-timeout = 1 h, snapshot-store.circuit-breaker.reset-timeout = 1 h }
            actorphysics.snapshots.every-entries = 2
            akka.loglevel = OFF
            """);
        using var kit = new TestKit(cluster[1]);
        cluster[1].EventStream.Subscribe(kit.TestActor, typeof(ReplicaEnded));
        var counter = await PhysicsCluster.CounterAsync(cluster[1]);
        long sum = await SharedDatabaseSpecs.AddUntilTrimmedAsync(cluster, database, "actorphysics_journal");

        await database.RunAsync("ALTER TABLE actorphysics_journal RENAME TO lost_journal; ALTER TABLE actorphysics_snapshot RENAME TO lost_snapshot");
        var pending = counter.ApplyAsync(new Add(2), Patience);
        foreach (string table in (string[])["journal", "snapshot"])
        {
            for (int failures = 0; failures < 12; failures++)
            {
                await kit.FishForMessageAsync<ReplicaEnded>(ended => ended.MayReturn && ended.Reason.Contains($"actorphysics_{table}", StringComparison.Ordinal), Patience);
            }

            await database.RunAsync($"ALTER TABLE lost_{table} RENAME TO actorphysics_{table}");
        }

        Assert.Equal(sum + 2, (await pending).Result.Sum);
    }

    private static async Task FailsAloneAsync(bool postgres)
    {
        using var database = new TestDatabase(postgres);
        using var kit = new TestKit(SqlSystems.CreateWith($"actorphysics.journal {database.Plugin}"));

        Assert.Equal(["7"], await WriteAsync(kit, ["7", .. Enumerable.Range(0, 200).Select(id => $"{id}")]));

        Assert.Equal(200L, await database.RunAsync("SELECT count(*) FROM actorphysics_journal"));

        // The rows of one transaction have one timestamp.
        Assert.InRange((long)(await database.RunAsync("SELECT count(DISTINCT created) FROM actorphysics_journal"))!, 1, 199);
    }

    /// <summary>Writes event 1 of each persistence id, all at once, and returns the ids whose write failed.</summary>
    private static async Task<List<string>> WriteAsync(TestKit kit, params string[] ids)
    {
        IActorRef journal = global::Akka.Persistence.Persistence.Instance.Apply(kit.Sys).JournalFor(PluginDatabase.Journal);
        foreach (string id in ids)
        {
            var stored = new Persistent(new IncarnationBegan(1, "a test"), 1, id, sender: ActorRefs.NoSender);
            journal.Tell(new WriteMessages([new AtomicWrite(ImmutableList.Create<IPersistentRepresentation>(stored))], kit.TestActor, actorInstanceId: 1));
        }

        List<string> failed = [];
        for (int answers = 0; answers < ids.Length; answers++)
        {
            if (await kit.FishForMessageAsync(answer => answer is WriteMessageSuccess or WriteMessageFailure, Patience) is WriteMessageFailure failure)
            {
                failed.Add(failure.Persistent.PersistenceId);
            }
        }

        return failed;
    }
}
