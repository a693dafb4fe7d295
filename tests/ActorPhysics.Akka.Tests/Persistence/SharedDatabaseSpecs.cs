using System.Data.Common;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Receivers.Tests;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Sql;

namespace ActorPhysics.Akka.Tests.Persistence;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class SharedDatabaseSpecs
{
    private const string ReleasedTables = "actorphysics { journal.default.journal.table-name = journal, snapshot-store.default.snapshot.table-name = snapshot }";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    [Fact]
    public Task A_new_installation_stays_out_of_the_applications_tables_on_sqlite() => StaysOutAsync(postgres: false);

    [PostgresFact]
    public Task A_new_installation_stays_out_of_the_applications_tables_on_postgres() => StaysOutAsync(postgres: true);

    [Fact]
    public Task An_existing_installation_keeps_its_tables_on_sqlite() => KeepsTablesAsync(postgres: false);

    [PostgresFact]
    public Task An_existing_installation_keeps_its_tables_on_postgres() => KeepsTablesAsync(postgres: true);

    [Fact]
    public async Task Unrelated_tables_with_the_default_names_are_ignored()
    {
        using var database = new TestDatabase(postgres: false);
        await database.RunAsync("CREATE TABLE journal (debit INT); CREATE TABLE snapshot (photo BLOB)");

        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1, $"actorphysics.journal {database.Plugin}");

        Assert.Equal(1, await AddAsync(cluster));
    }

    private static async Task StaysOutAsync(bool postgres)
    {
        using var database = new TestDatabase(postgres);
        await RunApplicationAsync(database);

        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1, $"actorphysics.journal {database.Plugin}\nactorphysics.snapshots.every-entries = 2");
        long sum = await AddUntilTrimmedAsync(cluster, database, "actorphysics_journal");
        await RunApplicationAsync(database);
        foreach (string edit in new[] { "journal.table-mapping = sqlite", "snapshot-store.default.snapshot.table-name = other" })
        {
            var refusal = await Assert.ThrowsAsync<PhysicsConfigurationException>(() => RestartAsync(cluster, $"actorphysics.{edit}"));
            Assert.Contains("data is in the table actorphysics_", refusal.Message, StringComparison.Ordinal);
        }

        await RestartAsync(cluster, "");

        Assert.Equal(sum + 1, await AddAsync(cluster));
        Assert.Equal(2L, await database.RunAsync("SELECT count(*) FROM journal"));
        Assert.Equal(0L, await database.RunAsync("SELECT count(*) FROM snapshot"));
    }

    private static async Task KeepsTablesAsync(bool postgres)
    {
        using var database = new TestDatabase(postgres);
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1);
        string settings = $"actorphysics.journal {database.Plugin}\n";
        await RestartAsync(cluster, settings + ReleasedTables);
        await AddAsync(cluster);

        await RestartAsync(cluster, settings + "actorphysics.snapshots.every-entries = 2");
        Assert.Equal(2, await AddAsync(cluster));
        long sum = await AddUntilTrimmedAsync(cluster, database, "journal");
        await Assert.ThrowsAnyAsync<DbException>(() => database.RunAsync("SELECT 1 FROM actorphysics_snapshot"));
        await Assert.ThrowsAsync<PhysicsConfigurationException>(() => RestartAsync(cluster, settings + "actorphysics.cluster.id = edited"));

        await database.RunAsync("CREATE TABLE actorphysics_journal AS SELECT * FROM journal");
        var refusal = await Assert.ThrowsAsync<PhysicsConfigurationException>(() => RestartAsync(cluster, settings));
        Assert.Contains("both hold data of this node", refusal.Message, StringComparison.Ordinal);

        await RestartAsync(cluster, settings + ReleasedTables);
        Assert.Equal(sum + 1, await AddAsync(cluster));
    }

    private static async Task RestartAsync(PhysicsCluster cluster, string settings)
    {
        await cluster.KillAsync(1);
        cluster.Edit = settings;
        await cluster.StartNodeAsync(1);
    }

    private static async Task<long> AddAsync(PhysicsCluster cluster) => (await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(1), Patience)).Result.Sum;

    internal static async Task<long> AddUntilTrimmedAsync(PhysicsCluster cluster, TestDatabase database, string table)
    {
        long sum;
        do
        {
            sum = await AddAsync(cluster);
            Assert.InRange(sum, 1, 10_000);
        }
        while (await database.RunAsync($"SELECT 1 FROM {table} WHERE manifest = 'discard.1'") is null);
        return sum;
    }

    /// <summary>Persists one event with the defaults of Akka.Persistence.Sql.</summary>
    private static async Task RunApplicationAsync(TestDatabase database)
    {
        ActorSystem system = SqlSystems.CreateWith($$"""
            akka.persistence.journal { plugin = akka.persistence.journal.sql, sql {{database.Plugin}} }
            akka.persistence.snapshot-store { plugin = akka.persistence.snapshot-store.sql, sql {{database.Plugin}} }
            """);
        try
        {
            system.Settings.InjectTopLevelFallback(SqlPersistence.DefaultConfiguration);
            await system.ActorOf(Props.Create(() => new Visits())).Ask<long>("home page", Patience);
        }
        finally
        {
            await system.Terminate();
        }
    }

    private sealed class Visits : ReceivePersistentActor
    {
        public Visits() => CommandAny(page => Persist(page, _ => Sender.Tell(LastSequenceNr)));

        public override string PersistenceId => "visits";
    }
}
