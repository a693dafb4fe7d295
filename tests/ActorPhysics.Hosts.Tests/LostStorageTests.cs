using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Escrow;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Testing;
using Microsoft.Data.Sqlite;
using static ActorPhysics.Hosts.Tests.HostCluster;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LostStorageTests
{
    private const string Sales = """
        actorphysics {
          groups = [ { id = 1, name = ledger, machine = escrow, members = [1] }, { id = 2, name = config, machine = config, members = [1] } ]
          spaces = [ { name = sales, mode = causal, replicas = 2 } ]
          quota.max-state-bytes = 1 MiB
        }
        """;

    private const int FillerBytes = 300_000;

    // The group of the first causal space.
    private const string SalesStream = "%4611686018427387905%";

    [Theory]
    [InlineData(Host.Standalone, "journal")]
    [InlineData(Host.Standalone, "snapshots")]
    [InlineData(Host.AkkaSql, $"DELETE FROM actorphysics_journal WHERE persistence_id LIKE '{SalesStream}'")]
    [InlineData(Host.AkkaSql, "DELETE FROM actorphysics_snapshot")]
    [InlineData(Host.AkkaSql, "DELETE FROM actorphysics_journal WHERE persistence_id LIKE '%/book' OR persistence_id LIKE '%/manifest'")]
    public async Task A_holder_that_lost_a_part_of_its_storage_recovers_only_the_rights_of_later_runs(Host host, string loss)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 2) { Overrides = _ => Sales }.StartAsync();
        var sales = new CausalSpaceClient(await cluster.ConnectAsync(), "sales") { Node = new NodeId(2) };
        await sales.UpdateAsync(CrdtUpdate.Enable("first run"));
        await RestartAsync(cluster, 2);
        EscrowClient holder = await HolderAsync(cluster);
        await holder.SupplyAsync(30);
        await holder.TopUpAsync();
        await sales.UpdateAsync(CrdtUpdate.Enable("replicated"), replicas: 2);

        // A quarter of the quota brings a checkpoint. Only this disk has the sales before and after it.
        await cluster.KillAsync(1);
        Assert.Equal(SpendOutcome.Spent, await holder.SpendAsync("a", 2));
        await sales.UpdateAsync(CrdtUpdate.Put("filler", new byte[FillerBytes]));
        await UntilAsync(() => HasTrimmedAsync(cluster, host));
        Assert.Equal(SpendOutcome.Spent, await holder.SpendAsync("b", 2));
        await cluster.KillAsync(2);
        await LoseAsync(cluster, host, 2, loss);

        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        await UntilAsync(async () => (await sales.ReadAsync(new CrdtQuery("replicated"))).Result.Flag);
        holder = await HolderAsync(cluster);
        await holder.RecoverAsync();
        Assert.Equal(20, (await holder.ReadLedgerAsync()).Available);

        // The loss is neither forgotten by the next start, nor found a second time.
        await holder.TopUpAsync();
        Assert.Equal(SpendOutcome.Spent, await holder.SpendAsync("c", 1));
        await RestartAsync(cluster, 2);
        holder = await HolderAsync(cluster);
        await holder.RecoverAsync();
        Assert.Equal(19, (await holder.ReadLedgerAsync()).Available);
    }

    [Theory]
    [InlineData("*.segment", false)]
    [InlineData("*", true)]
    public async Task A_holder_whose_journal_lacks_its_end_recovers_no_rights(string files, bool isFromEarlierRun)
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 2) { Overrides = _ => Sales }.StartAsync();
        EscrowClient holder = await HolderAsync(cluster);
        var sales = new CausalSpaceClient(await cluster.ConnectAsync(), "sales") { Node = new NodeId(2) };
        await holder.SupplyAsync(30);
        await sales.UpdateAsync(CrdtUpdate.Enable("first run"));
        Dictionary<string, byte[]> shorter = [];
        if (isFromEarlierRun)
        {
            await cluster.KillAsync(2);
            shorter = ReadJournal();
            await cluster.StartAsync(2);
        }

        await holder.TopUpAsync();
        await sales.UpdateAsync(CrdtUpdate.Enable("replicated"), replicas: 2);
        await cluster.KillAsync(1);
        shorter = isFromEarlierRun ? shorter : ReadJournal();
        Assert.Equal(SpendOutcome.Spent, await holder.SpendAsync("a", 2));
        await cluster.KillAsync(2);
        await Task.WhenAll(shorter.Select(file => File.WriteAllBytesAsync(file.Key, file.Value)));

        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        await UntilAsync(async () => (await sales.ReadAsync(new CrdtQuery("replicated"))).Result.Flag);
        holder = await HolderAsync(cluster);
        await holder.RecoverAsync();
        Assert.Equal(20, (await holder.ReadLedgerAsync()).Available);

        Dictionary<string, byte[]> ReadJournal() => Directory.GetFiles(Path.Combine(cluster.DataOf(2), "journal"), files).ToDictionary(file => file, ReadShared, StringComparer.Ordinal);

        static byte[] ReadShared(string path)
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            byte[] bytes = new byte[file.Length];
            file.ReadExactly(bytes);
            return bytes;
        }
    }

    [Theory]
    [InlineData(Host.Standalone, "snapshots")]
    [InlineData(Host.AkkaSql, $"DELETE FROM actorphysics_journal WHERE persistence_id LIKE '{SalesStream}'")]
    public async Task The_only_replica_of_a_space_stops_instead_of_serving_what_is_left(Host host, string loss)
    {
        const string Settings = "quota.max-state-bytes = 1 MiB, spaces = [{ name = sales, mode = causal, replicas = 1 }]";
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, Settings).StartAsync();
        var sales = new CausalSpaceClient(await cluster.ConnectAsync(), "sales");
        await sales.UpdateAsync(CrdtUpdate.Put("filler", new byte[FillerBytes]));
        await UntilAsync(() => HasTrimmedAsync(cluster, host, node: 1));
        await RestartAsync(cluster, 1);
        await sales.ReadAsync(new CrdtQuery("filler"));
        await cluster.KillAsync(1);
        await LoseAsync(cluster, host, 1, loss);

        await cluster.StartAsync(1);

        // A request for the status is not repeated, so it needs a node that has opened the space, and a connection from after the restart.
        await UntilAsync(async () => Health.OfNode(await cluster.StatusAsync(1)).Problems.Any(problem =>
            problem.Description.StartsWith("space 'sales' on n1 is stopped", StringComparison.Ordinal)));
        sales = new CausalSpaceClient(await cluster.ConnectAsync(), "sales");
        CausalReplicaStatus replica = null!;
        await UntilAsync(async () => (replica = (await sales.StatusAsync()).Replicas[0]) is { Origin: not 0 } || replica.Problem.Contains("stopped", StringComparison.Ordinal));
        Assert.Contains("the only replica is damaged", replica.Problem, StringComparison.Ordinal);
        Assert.Contains(Health.OfNode(await cluster.StatusAsync(1)).Problems, problem =>
            problem.Level == HealthLevel.Unhealthy && problem.Description.StartsWith("space 'sales' on n1 is stopped: the only replica is damaged", StringComparison.Ordinal));
        Assert.Contains("the only replica is damaged", (await cluster.RunAsync("health")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_causal_replica_keeps_its_node_unready_while_the_database_refuses_it_and_then_returns()
    {
        const string Settings = "node.restart-pause = 50 ms, spaces = [{ name = sales, mode = causal, replicas = 1 }]";
        await using HostCluster cluster = await new HostCluster(Host.AkkaSql, nodes: 1, Settings).StartAsync();
        var sales = new CausalSpaceClient(await cluster.ConnectAsync(), "sales");
        await sales.UpdateAsync(CrdtUpdate.Increment("sold", 5));
        await QueryAsync(cluster, 1, $"CREATE TRIGGER outage BEFORE INSERT ON actorphysics_journal WHEN NEW.persistence_id LIKE '{SalesStream}' BEGIN SELECT RAISE(ABORT, 'down'); END; SELECT 1");

        await Assert.ThrowsAnyAsync<RequestException>(() => sales.UpdateAsync(CrdtUpdate.Increment("sold", 100)).AsTask());
        await UntilAsync(async () => Health.OfNode(await cluster.StatusAsync(1)).Problems
            .Any(problem => problem is { Level: HealthLevel.Unhealthy, Description: var text } && text.StartsWith("space 'sales'", StringComparison.Ordinal)));

        await QueryAsync(cluster, 1, "DROP TRIGGER outage; SELECT 1");
        await UntilAsync(async () => Health.OfNode(await cluster.StatusAsync(1)).Level == HealthLevel.Healthy);
        await sales.UpdateAsync(CrdtUpdate.Increment("sold"));
        Assert.Equal(6, (await sales.ReadAsync(new CrdtQuery("sold"))).Result.Number);
    }

    [Theory]
    [InlineData(Host.Standalone, "journal")]
    [InlineData(Host.AkkaSql, "DELETE FROM actorphysics_journal WHERE persistence_id LIKE '%/g1/r2'")]
    public async Task A_voter_without_its_journal_retires_though_no_peer_runs(Host host, string loss)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 2).StartAsync();
        await cluster.SucceedsAsync("put", "key", "value");
        await UntilAsync(async () => host == Host.AkkaSql
            ? await QueryAsync(cluster, 2, "SELECT COUNT(*) FROM actorphysics_journal WHERE persistence_id LIKE '%/book' AND hex(message) LIKE '%0101000000000000000200000000000000%'") > 0
            : File.Exists(Path.Combine(cluster.DataOf(2), "births", "g1-r2")));
        await Task.WhenAll(cluster.KillAsync(1), cluster.KillAsync(2));
        await LoseAsync(cluster, host, 2, loss);

        await cluster.StartAsync(2);

        await UntilAsync(async () => (await cluster.RunAsync("status", "--json")).Output.Contains("the journal is gone", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(Host.Standalone, "snapshots")]
    [InlineData(Host.Akka, "snapshots")]
    [InlineData(Host.AkkaSql, "DELETE FROM actorphysics_snapshot")]
    public async Task A_voter_without_the_snapshot_under_its_log_gets_the_state_again(Host host, string loss)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: "snapshots.every-log-bytes = 64 KiB").StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var group = new GroupId(1);
        var values = new KvClient(client, group);
        await cluster.SucceedsAsync("put", "first", "kept");
        await UntilAsync(async () =>
        {
            await values.PutAsync("filler", new byte[30_000]);
            return await HasTrimmedAsync();
        });
        await cluster.KillAsync(2);
        await LoseAsync(cluster, host, 2, loss);

        await cluster.StartAsync(2);
        await UntilLeadsAsync(client, group, new NodeId(2));

        Assert.Equal("kept\n", await cluster.SucceedsAsync("get", "first"));

        async Task<bool> HasTrimmedAsync() => (await client.SurveyAsync(TimeSpan.FromSeconds(10), CancellationToken.None))
            .Exists(node => node.Status is { Node.Value: 2 } status && status.Groups.Any(each => each.Group == group && each.Replicas.Any(replica => replica is { IsLocal: true, TrimmedThrough.Value: > 10 })));
    }

    [Theory]
    [InlineData(Host.Standalone, "hosting")]
    [InlineData(Host.AkkaSql, "DELETE FROM actorphysics_journal WHERE persistence_id LIKE '%/book'")]
    public async Task A_node_without_its_list_of_replicas_does_not_start_however_often_it_tries(Host host, string loss)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, "spaces = [{ name = sales, mode = causal, replicas = 1 }]").StartAsync();
        await new CausalSpaceClient(await cluster.ConnectAsync(), "sales").UpdateAsync(CrdtUpdate.Enable("flag"));
        await cluster.KillAsync(1);
        await LoseAsync(cluster, host, 1, loss);

        for (int attempt = 0; attempt < 2; attempt++)
        {
            Assert.Contains("list of", (await Assert.ThrowsAnyAsync<Exception>(() => cluster.StartAsync(1))).Message, StringComparison.Ordinal);
            await cluster.KillAsync(1);
        }
    }

    [Fact]
    public async Task A_memory_journal_takes_no_space_that_would_call_its_writes_durable()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, "journal.kind = memory, group-defaults.failure-model = crash-stop").StartAsync();
        var control = new ControlClient(await cluster.ConnectAsync());
        await cluster.UntilRegisteredAsync();

        foreach (SpaceSettings space in new[] { SpaceSettings.Causal("carts", replicas: 1), new SpaceSettings { Name = "orders", Specification = "kv", Replicas = 1 } })
        {
            ControlResult result = await control.CreateSpaceAsync(space);
            Assert.Equal(ControlOutcome.Refused, result.Outcome);
            Assert.Contains("journal.kind is memory", result.Detail, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_member_with_a_memory_journal_confirms_no_update()
    {
        const string Settings = "group-defaults.failure-model = crash-stop, groups = [{ id = 2, name = config, machine = config, members = [1] }]";
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 2, Settings)
        {
            Overrides = node => node == 2 ? "actorphysics.journal.kind = memory" : "actorphysics.spaces = [{ name = carts, mode = causal, replicas = 2 }]",
        }.StartAsync();
        var carts = new CausalSpaceClient(await cluster.ConnectAsync(), "carts") { Node = new NodeId(1) };
        await carts.UpdateAsync(CrdtUpdate.Increment("likes"));

        CausalSpaceStatus status = null!;
        await UntilAsync(async () => (status = await carts.StatusAsync()).Replicas.All(replica => replica.Problem != "no answer"));

        Assert.Contains("journal.kind is memory", status.Replicas[1].Problem, StringComparison.Ordinal);
        Assert.Equal(0, status.Replicas[0].StableEvents);
        await UntilAsync(async () => (await cluster.RunAsync("health")).Output.Contains("space 'carts' on n2 is stopped", StringComparison.Ordinal));
    }

    private static async Task RestartAsync(HostCluster cluster, int node)
    {
        await cluster.KillAsync(node);
        await cluster.StartAsync(node);
    }

    private static async Task<EscrowClient> HolderAsync(HostCluster cluster) => new(await cluster.ConnectAsync(), new GroupId(1), "sales", "seats", new NodeId(2)) { Reserve = 10 };

    private static async Task<bool> HasTrimmedAsync(HostCluster cluster, Host host, int node = 2) => host == Host.AkkaSql
        ? await QueryAsync(cluster, node, $"SELECT COUNT(*) FROM actorphysics_journal WHERE persistence_id LIKE '{SalesStream}' AND manifest LIKE 'discard%'") > 0
        : await cluster.StandaloneOf(node).OnLoopAsync(() => cluster.StandaloneOf(node).Core.Causal.Replicas.Single().Driver!.Storage is { CheckpointBytes: > FillerBytes, JournalBytes: < FillerBytes });

    /// <param name="loss">A folder of the node, or a statement for its database.</param>
    private static async Task LoseAsync(HostCluster cluster, Host host, int node, string loss)
    {
        if (host == Host.AkkaSql)
        {
            Assert.NotEqual(0, await QueryAsync(cluster, node, $"{loss}; SELECT changes()"));
        }
        else
        {
            Directory.Delete(Path.Combine(cluster.DataOf(node), loss), recursive: true);
        }
    }

    private static async Task<long> QueryAsync(HostCluster cluster, int node, string sql)
    {
        await using var connection = new SqliteConnection($"{Quoted.DataSource(cluster.DataOf(node))};Pooling=False");
        await connection.OpenAsync();
        await using SqliteCommand command = connection.CreateCommand();
        command.CommandText = sql;
        return (long)(await command.ExecuteScalarAsync())!;
    }
}
