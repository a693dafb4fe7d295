using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Testing;
using Akka.TestKit.Xunit2;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Tests.Persistence;

/// <summary>The database of a running node is replaced by one that knows less.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LostJournalSpecs
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    [Theory]
    [Trait("Pitfall", "38")]
    [InlineData("")]
    [InlineData("WHERE sequence_number > 2")]
    public async Task A_replica_does_not_go_on_from_a_journal_that_has_forgotten_what_it_took(string forgotten)
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1);
        using var kit = new TestKit(cluster[1]);
        cluster[1].EventStream.Subscribe(kit.TestActor, typeof(ReplicaEnded));
        var counter = await PhysicsCluster.CounterAsync(cluster[1]);
        await counter.ApplyAsync(new Add(1));

        await RunAsync(cluster, "ALTER TABLE actorphysics_journal RENAME TO away");
        await Assert.ThrowsAsync<OperationException>(() => counter.ApplyAsync(new Add(1), TimeSpan.FromSeconds(1)));
        Assert.True((await kit.ExpectMsgAsync<ReplicaEnded>(Patience)).MayReturn);
        await RunAsync(cluster, $"BEGIN IMMEDIATE; DELETE FROM away {forgotten}; ALTER TABLE away RENAME TO actorphysics_journal; COMMIT");

        ReplicaEnded ended = await kit.FishForMessageAsync<ReplicaEnded>(message => !message.MayReturn, Patience);
        Assert.Contains("nobody knows any more what the replica promised", ended.Reason, StringComparison.Ordinal);
    }

    private static async Task RunAsync(PhysicsCluster cluster, string sql)
    {
        await using var connection = new SqliteConnection(Quoted.DataSource(cluster.DatabaseOf(1)));
        await connection.OpenAsync();
        await using SqliteCommand command = connection.CreateCommand();
        command.CommandText = sql;
        await command.ExecuteNonQueryAsync();
    }
}
