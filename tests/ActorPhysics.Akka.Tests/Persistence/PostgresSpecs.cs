using System.Reflection;
using ActorPhysics.Akka.Groups;
using ActorPhysics.Hosting.Tests.Journal;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Receivers.Tests;
using ActorPhysics.Testing;
using Akka.Actor;
using Npgsql;

namespace ActorPhysics.Akka.Tests.Persistence;

/// <summary>The journal and the snapshots of a cluster in PostgreSQL, by Akka.Persistence.Sql and Npgsql.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class PostgresSpecs
{
    /// <summary>The names of all tests that every lasting journal passes.</summary>
    public static TheoryData<string> Suite => [.. typeof(Conformance).GetMethods().Where(method => method.IsDefined(typeof(FactAttribute))).Select(method => method.Name).Order()];

    [PostgresTheory]
    [MemberData(nameof(Suite))]
    public void The_journal_passes_the_suite_of_all_journals(string test)
    {
        using var suite = new Conformance();
        typeof(Conformance).GetMethod(test)!.Invoke(suite, BindingFlags.DoNotWrapExceptions, binder: null, parameters: null, culture: null);
    }

    [PostgresFact]
    public async Task A_group_lives_in_one_database_survives_its_leader_and_comes_back_from_snapshots()
    {
        string connection = PostgresServer.CreateSchema();
        try
        {
            await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3, SettingsOf(connection) + "\nactorphysics.snapshots.every-entries = 5");
            var counter = await PhysicsCluster.CounterAsync(cluster[1]);
            for (int i = 0; i < 20; i++)
            {
                await counter.ApplyAsync(new Add(1));
            }

            int leader = await cluster.LeaderAsync();
            await cluster.KillAsync(leader);
            var another = await PhysicsCluster.CounterAsync(cluster[cluster.Running.First()]);
            await another.ApplyAsync(new Add(1));
            await cluster.StartNodeAsync(leader);

            (Total total, _) = await (await PhysicsCluster.CounterAsync(cluster[leader])).ApplyAsync(new Add(1));

            Assert.Equal(new Total(22, 22), total);
        }
        finally
        {
            PostgresServer.DropSchema(connection);
        }
    }

    [PostgresFact]
    [Trait("Pitfall", "67")]
    public async Task An_older_system_appends_and_reads_nothing_once_a_later_one_has_begun()
    {
        string connection = PostgresServer.CreateSchema();
        try
        {
            await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1, SettingsOf(connection));
            var older = await PhysicsCluster.CounterAsync(cluster[1]);
            await older.ApplyAsync(new Add(1));
            ActorSystem twin = await cluster.StartTwinAsync(1);
            var later = await PhysicsCluster.CounterAsync(twin);
            await later.ApplyAsync(new Add(10));

            await Assert.ThrowsAsync<OperationException>(() => older.QueryAsync(new AskTotal(), patience: TimeSpan.FromSeconds(1)));
            await Assert.ThrowsAsync<OperationException>(() => older.ApplyAsync(new Add(100), TimeSpan.FromSeconds(1)));

            Assert.Equal(new Total(11, 2), (await later.QueryAsync(new AskTotal())).Result);
        }
        finally
        {
            PostgresServer.DropSchema(connection);
        }
    }

    [PostgresFact]
    public async Task The_journal_commits_synchronously_where_the_default_is_off()
    {
        string connection = PostgresServer.CreateSchema();
        try
        {
            await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1, SettingsOf($"{connection};Options=-c synchronous_commit=off"));
            await using var source = NpgsqlDataSource.Create(connection);
            await using NpgsqlCommand command = source.CreateCommand(
                "ALTER TABLE actorphysics_journal ADD mode TEXT; ALTER TABLE actorphysics_journal ALTER mode SET DEFAULT current_setting('synchronous_commit')");
            await command.ExecuteNonQueryAsync();

            await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(1));

            command.CommandText = "SELECT string_agg(DISTINCT mode, ' ') FROM actorphysics_journal";
            Assert.Equal("on", await command.ExecuteScalarAsync());
        }
        finally
        {
            PostgresServer.DropSchema(connection);
        }
    }

    private static string SettingsOf(string connection) => $$"""actorphysics.journal { provider-name = "PostgreSQL.15", connection-string = {{Quoted.Hocon(connection)}} }""";

    /// <summary>Not public: without a server its tests must not be found.</summary>
    private sealed class Conformance : LastingJournalConformance<PostgresHarness>;

    private sealed class PostgresHarness : JournalHarness
    {
        private readonly string _connection = PostgresServer.CreateSchema();

        internal override IJournal Open() => new ActorJournal(SqlSystems.CreateWith(SettingsOf(_connection)));

        public override void Dispose() => PostgresServer.DropSchema(_connection);
    }
}
