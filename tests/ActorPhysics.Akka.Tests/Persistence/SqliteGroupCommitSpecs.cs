using ActorPhysics.Akka.Persistence;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Persistence;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Tests.Persistence;

public sealed class SqliteGroupCommitSpecs
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Replicas_use_it_by_default_and_a_conflict_fails_only_its_own_write()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1);
        await using var connection = new SqliteConnection(Quoted.DataSource(cluster.DatabaseOf(1)));
        await connection.OpenAsync();

        // The plugin and the group commit each have a writer id, and nothing else tells their rows apart.
        Assert.Equal(2, Count("DISTINCT writer_uuid"));
        Assert.Equal(1, Count("DISTINCT typeof(created) || length(created) || typeof(message) || quote(tags) || identifier"));

        using var kit = new TestKit(cluster[1]);
        using var commit = new SqliteGroupCommit(cluster[1].GetActorPhysics().Settings.SqliteJournal!, Timeout);
        (TestProbe first, TestProbe fenced, TestProbe last) = (Write("a"), Write("a"), Write("b"));
        commit.Commit();

        await first.ExpectMsgAsync<WriteMessagesSuccessful>(Timeout);
        await fenced.ExpectMsgAsync<WriteMessagesFailed>(Timeout);
        await last.ExpectMsgAsync<WriteMessagesSuccessful>(Timeout);
        Assert.Equal(2, Count("CASE WHEN persistence_id IN ('a', 'b') THEN 1 END"));

        TestProbe Write(string id)
        {
            TestProbe writer = kit.CreateTestProbe();
            commit.Add(new WriteMessages([new AtomicWrite(new Persistent(new IncarnationBegan(1, "a test"), 1, id, sender: ActorRefs.NoSender))], writer, actorInstanceId: 1));
            return writer;
        }

        long Count(string what)
        {
            using var query = new SqliteStatement(connection, $"SELECT count({what}) FROM actorphysics_journal");
            return query.Run();
        }
    }

    [Theory]
    [InlineData("table-mapping = sqlite")]
    [InlineData("default.journal.columns.created = at")]
    [InlineData("event-adapter-bindings { \"System.Object\" = mine }")]
    public void Settings_that_change_the_rows_leave_them_to_the_plugin(string setting) => Assert.False(SqliteGroupCommit.Supports(setting));
}
