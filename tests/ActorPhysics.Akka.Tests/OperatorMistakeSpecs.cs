using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Core.Membership;
using ActorPhysics.Testing;
using Akka.TestKit.Xunit2;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Tests;

/// <summary>Edited settings and restored databases lose nothing.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class OperatorMistakeSpecs
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Unsafe_edits_are_refused_and_the_data_is_there_when_they_are_undone()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1, "actorphysics.snapshots.every-entries = 2");
        var counter = await PhysicsCluster.CounterAsync(cluster[1]);
        int added = 0;
        for (; added < 10_000 && !HasTrimmed(cluster.DatabaseOf(1)); added++)
        {
            await counter.ApplyAsync(new Add(1), Patience);
        }

        string three = $$"""cluster.nodes = [ { id = 1, address = "127.0.0.1:{{cluster.AddressOf(1).Port}}" }, { id = 2, address = "127.0.0.2:{{cluster.AddressOf(1).Port}}" }, """
            + $$"""{ id = 3, address = "127.0.0.3:{{cluster.AddressOf(1).Port}}" } ], """;
        (string Edit, string Advice)[] edits =
        [
            (three + "groups = [ { id = 1, name = counter, machine = counter, members = [1, 2, 3] } ]", "founded with { members = [1],"),
            (three + "groups = [ { id = 1, name = counter, machine = counter, members = [2] } ]", "no longer lists it"),
            ("groups = [ { id = 1, name = counter, machine = kv, members = [1] } ]", "machine = counter"),
            ("groups = [ { id = 2, name = counter, machine = counter, members = [1] } ]", "Set id = 1"),
            ("cluster.id = other", "node 1 of cluster 'specs'"),
            ($"node.id = 2, cluster.nodes = [ {{ id = 2, address = \"127.0.0.1:{cluster.AddressOf(1).Port}\" }} ], groups = [ {{ id = 1, members = [2] }} ]", "As node 2"),
            ($"snapshot-store.connection-string = {Quoted.HoconDataSource(cluster.DatabaseOf(9))}", "lacks the snapshot"),
        ];

        foreach ((string edit, string advice) in edits)
        {
            await cluster.KillAsync(1);
            cluster.Edit = $"actorphysics {{ {edit} }}";
            var refusal = await Assert.ThrowsAsync<PhysicsConfigurationException>(() => cluster.StartNodeAsync(1));
            Assert.Contains(advice, refusal.Message, StringComparison.Ordinal);
        }

        // The same database under another connection string is harmless.
        await cluster.KillAsync(1);
        cluster.Edit = $"actorphysics.journal.connection-string = {Quoted.Hocon($"{Quoted.DataSource(cluster.DatabaseOf(1))};Default Timeout=40")}";
        await cluster.StartNodeAsync(1);
        Assert.Equal(new Total(added + 1, added + 1), (await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(1), Patience)).Result);
    }

    [Theory]
    [InlineData("", 1)]
    [InlineData(SpaceSpecs.Settings, 6)]
    public async Task A_node_with_a_restored_database_rejoins_under_new_replica_ids(string settings, int groups)
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3, settings);
        using var kit = new TestKit(cluster[1]);
        var counter = await PhysicsCluster.CounterAsync(cluster[1]);
        Task VotesEverywhereAsync(ulong idAbove) => kit.AwaitAssertAsync(
            async () =>
            {
                var replicas = await ActorPhysics.Get(cluster[3]).ReplicasAsync();
                Assert.Equal(groups, replicas.Length);
                Assert.All(replicas, replica => Assert.True(Votes(replica, idAbove), $"{replica}"));
            },
            Patience);

        await VotesEverywhereAsync(idAbove: 0);
        await cluster.KillAsync(3);
        Copy(cluster.DatabaseOf(3), cluster.DatabaseOf(30));
        await cluster.StartNodeAsync(3);
        await VotesEverywhereAsync(idAbove: 0);
        await counter.ApplyAsync(new Add(5), Patience);

        await cluster.KillAsync(3);
        Copy(cluster.DatabaseOf(30), cluster.DatabaseOf(3));
        await cluster.StartNodeAsync(3);
        await VotesEverywhereAsync(idAbove: 3);

        await cluster.KillAsync(3);
        await cluster.StartNodeAsync(3);
        await VotesEverywhereAsync(idAbove: 3);
        await cluster.KillAsync(2);
        Assert.Equal(new Total(6, 2), (await counter.ApplyAsync(new Add(1), Patience)).Result);
    }

    private static bool Votes(ReplicaPicture replica, ulong idAbove) =>
        replica is { Leader.Value: > 0, RetiredBecause: null, Configuration.Stage: MembershipStage.Settled }
        && replica.Configuration.MayLead(replica.Replica) && replica.Replica.Value > idAbove;

    private static bool HasTrimmed(string database)
    {
        using var connection = new SqliteConnection($"{Quoted.DataSource(database)};Pooling=false");
        connection.Open();
        using var query = new SqliteCommand("select 1 from actorphysics_journal where manifest = 'discard.1'", connection);
        return query.ExecuteScalar() is not null;
    }

    private static void Copy(string from, string to)
    {
        using SqliteConnection source = OpenPatiently(from);
        using SqliteConnection target = OpenPatiently(to);
        source.BackupDatabase(target);
    }

    /// <summary>
    /// A pooled connection of a killed node closes at any time, and locks the file for its checkpoint. Commands wait for that, but a backup
    /// does so only with a busy handler.
    /// </summary>
    private static SqliteConnection OpenPatiently(string database)
    {
        var connection = new SqliteConnection($"{Quoted.DataSource(database)};Pooling=false");
        connection.Open();
        using var command = new SqliteCommand("pragma busy_timeout = 120000", connection);
        command.ExecuteNonQuery();
        return connection;
    }
}
