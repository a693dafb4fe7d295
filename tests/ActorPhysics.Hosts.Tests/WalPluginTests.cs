using ActorPhysics.Akka.Configuration;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

/// <summary>The two ways between the stores of the Akka.NET host that its refusal describes.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class WalPluginTests
{
    private const string Settings = "snapshots.every-entries = 4\nwal { segment-bytes = 8 MiB, disk-reserve-bytes = 0 }\n";
    private const string Wal = "persistence.journal = \"actorphysics.wal\"\n";

    private static readonly GroupId Main = new(1);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_node_refuses_the_other_store_until_its_data_is_moved_away_and_then_rejoins()
    {
        await using HostCluster cluster = await new HostCluster(Host.AkkaSql, settings: Settings).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        ReplicaId replica = default;
        await UntilNewVoterAsync();

        await cluster.KillAsync(3);
        cluster.Overrides = _ => $"actorphysics.{Wal}";
        await AssertRefusedAsync("is in the SQLite database");
        Assert.False(Directory.Exists(cluster.DataOf(3) + "-log"));
        await cluster.WipeAsync(3);
        await cluster.StartAsync(3);
        await UntilNewVoterAsync();

        await cluster.KillAsync(3);
        cluster.Overrides = _ => "";
        await AssertRefusedAsync("is in the write-ahead log");
        Assert.False(File.Exists(cluster.DataOf(3)));
        await cluster.KillAsync(3);
        string aside = Path.Combine(cluster.Folder, "aside");
        Directory.Move(cluster.DataOf(3) + "-log", aside);
        await cluster.StartAsync(3);
        await UntilNewVoterAsync();

        await Task.WhenAll(Enumerable.Range(1, 3).Select(cluster.KillAsync));
        CliResult verified = await CommandLine.RunAsync(CommandLine.Patience, "verify", aside, cluster.DataOf(1));
        Assert.True(verified.ExitCode == 0, $"{verified}");
        Assert.Matches("group 1: [23] logs", verified.Output);

        async Task AssertRefusedAsync(string reason) =>
            Assert.Contains(reason, (await Assert.ThrowsAsync<PhysicsConfigurationException>(() => cluster.StartAsync(3))).Message, StringComparison.Ordinal);

        async Task UntilNewVoterAsync()
        {
            ReplicaId former = replica;
            await HostCluster.UntilAsync(async () =>
            {
                Coordinate written = (await new KvClient(client, Main).PutAsync("key", "value"u8.ToArray())).Coordinate;
                Akka.Nodes.ReplicaPicture picture = await Akka.ActorPhysics.Get(cluster.SystemOf(3)).ReplicaAsync(Main);
                replica = picture.Replica;
                return replica.Value > former.Value && picture.Applied.Index.Value + 1 >= Math.Max(written.Index.Value, 12)
                    && picture.Configuration is { Stage: MembershipStage.Settled, Members.Length: 3 } now && now.Find(replica) is { Role: MemberRole.Voter };
            });
        }
    }

    [Fact]
    public async Task A_backup_moves_a_cluster_to_the_log_and_back()
    {
        await using HostCluster first = await new HostCluster(Host.AkkaSql, nodes: 1).StartAsync();
        await using HostCluster second = await WriteAndMoveAsync(first, "a", Wal);
        await using HostCluster third = await WriteAndMoveAsync(second, "b", "");

        Assert.False(File.Exists(second.DataOf(1)));
        var kv = new KvClient(await third.ConnectAsync(), Main);
        Assert.Equal("value"u8.ToArray(), (await kv.GetAsync("a")).Result.Value?.ToArray());
        Assert.Equal("value"u8.ToArray(), (await kv.GetAsync("b")).Result.Value?.ToArray());
    }

    private static async Task<HostCluster> WriteAndMoveAsync(HostCluster old, string key, string store)
    {
        ActorPhysicsClient client = await old.ConnectAsync();
        await new KvClient(client, Main).PutAsync(key, "value"u8.ToArray());
        (string file, string target) = (Path.Combine(old.Folder, "backup"), Path.Combine(old.Folder, "restored"));
        await BackupFile.SaveAsync(file, output => new BackupClient(client).WriteAsync(output));
        BackupFile.Restore(file, target);
        IEnumerable<string> restored = (await File.ReadAllLinesAsync(BackupFile.SettingsIn(target)!)).Where(line => line.StartsWith("  cluster.", StringComparison.Ordinal));
        return await new HostCluster(Host.AkkaSql, nodes: 1, Settings + store + string.Join('\n', restored)).StartAsync();
    }
}
