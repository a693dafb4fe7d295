using ActorPhysics.Akka.Persistence;
using ActorPhysics.Testing;
using LinqToDB.Data;

namespace ActorPhysics.Akka.Tests.Persistence;

public sealed class SqliteDurabilityTests
{
    [Fact]
    [Trait("Pitfall", "2")]
    public async Task Every_connection_of_a_journal_on_sqlite_fsyncs_its_commits()
    {
        string folder = Directory.CreateTempSubdirectory("actorphysics-akka-").FullName;
        try
        {
            await using var connection = new DataConnection(SqliteDurability.OptionsFor("SQLite.MS", Quoted.DataSource($"{folder}/journal.db")));

            Assert.Equal(2, await connection.ExecuteAsync<int>("PRAGMA synchronous"));
            Assert.Equal(1, await connection.ExecuteAsync<int>("PRAGMA fullfsync"));
            Assert.Equal("wal", await connection.ExecuteAsync<string>("PRAGMA journal_mode"));
        }
        finally
        {
            SqlSystems.Delete(folder);
        }
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task The_journals_of_a_system_are_opened_like_that()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1);
        await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(1));

        // Only such a connection leaves a write-ahead log beside the database.
        Assert.True(File.Exists(cluster.DatabaseOf(1) + "-wal"));
    }
}
