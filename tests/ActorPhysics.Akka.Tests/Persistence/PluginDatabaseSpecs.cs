using ActorPhysics.Akka.Persistence;
using ActorPhysics.Testing;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Tests.Persistence;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class PluginDatabaseSpecs
{
    [Fact]
    public async Task The_direct_fencing_check_confirms_only_an_unbroken_tail_of_the_same_incarnation()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1);
        await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(1), TimeSpan.FromMinutes(1));
        PluginDatabase journal = cluster[1].GetActorPhysics().Settings.SqliteJournal!;
        await cluster.KillAsync(1);
        await using var connection = new SqliteConnection(journal.ConnectionString);
        await connection.OpenAsync();
        object? Run(string sql)
        {
            using var command = new SqliteCommand(sql, connection);
            return command.ExecuteScalar();
        }

        string id = (string)Run("SELECT persistence_id FROM actorphysics_journal WHERE manifest = 'append.1'")!;
        Assert.True(journal.ConfirmsSoleWriter(id, sequenceNr: 1, incarnation: 1));
        Assert.False(journal.ConfirmsSoleWriter(id, sequenceNr: 1, incarnation: 0));
        Assert.False(journal.ConfirmsSoleWriter(id, sequenceNr: 1000, incarnation: 1));
        Assert.False((journal with { Table = "missing" }).ConfirmsSoleWriter(id, sequenceNr: 1, incarnation: 1));

        Run($"DELETE FROM actorphysics_journal WHERE persistence_id = '{id}' AND sequence_number = 2");
        Assert.False(journal.ConfirmsSoleWriter(id, sequenceNr: 1, incarnation: 1));
        Assert.True(journal.ConfirmsSoleWriter(id, sequenceNr: 3, incarnation: 1));

        Run("UPDATE actorphysics_journal SET manifest = 'begin.1' WHERE sequence_number = 4");
        Assert.False(journal.ConfirmsSoleWriter(id, sequenceNr: 3, incarnation: 1));
    }
}
