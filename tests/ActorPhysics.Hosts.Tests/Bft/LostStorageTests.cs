using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Bft;
using Microsoft.Data.Sqlite;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Bft;

[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class LostStorageTests
{
    private static readonly GroupId Group = new(1);

    [Theory]
    [BothHosts]
    public async Task A_wiped_member_is_reported_and_votes_again_after_its_key_is_replaced(Host host)
    {
        await using var cluster = new HostCluster(host, nodes: 4);
        TestKeys keys = await StartAsync(cluster);
        GroupKeys founding = GroupKeys.Load(keys.PublicKeys);
        await using ActorPhysicsClient client = await keys.ConnectAsync(cluster.AddressOf(2));
        var kv = new KvClient(client, Group);
        ReadOnlyMemory<byte> oldProof = (await kv.AddAsync("n", 1)).EncodedProof;

        await cluster.WipeAsync(4);
        await cluster.StartAsync(4);
        await UntilSaysAsync(cluster, "health", "on n4 is stopped: it signs nothing, because it has lost storage");
        Assert.Contains("lost storage", (await cluster.RunAsync("status")).Output, StringComparison.Ordinal);
        Assert.Contains("n4 does not vote", (await cluster.RunAsync("diagnose")).Output, StringComparison.Ordinal);

        string newKey = (await CommandLine.RunAsync("keys", "new", keys.KeyOf("new"))).Output.Trim();
        string[] change = ["--member", "4", "--new-key", newKey];
        string approval = (await CommandLine.RunAsync(["keys", "approve", keys.KeyOf("n3"), .. change, "--public-keys", keys.PublicKeys])).Output.Trim();
        string[] replace = ["keys", "replace", .. change, .. keys.Flags, "--approvals", approval, keys.KeyOf("n1")];
        Assert.Contains("needs the approvals of 3 members", (await cluster.RunAsync(replace)).ToString(), StringComparison.Ordinal);
        Assert.Equal(await cluster.SucceedsAsync([.. replace, keys.KeyOf("n2")]), await cluster.SucceedsAsync([.. replace, keys.KeyOf("n2")]));

        // After two more checkpoints the change is trimmed from the log, and the new member needs a snapshot.
        await cluster.WipeAsync(4);
        for (int count = 0; count < 12; count++)
        {
            await kv.AddAsync("n", 1);
        }

        File.Move(keys.KeyOf("new"), keys.KeyOf("n4"), overwrite: true);
        await cluster.StartAsync(4);
        await cluster.KillAsync(1);
        var viaHost = new KvClient(host == Host.Akka ? Akka.ActorPhysics.Get(cluster.SystemOf(3)).Client : client, Group);
        Reply<Wire.Machines.KvResult> last = await viaHost.AddAsync("n", 1, timeout: CommandLine.Patience);

        Assert.Equal("14", Encoding.UTF8.GetString(last.Result.Value!.Value.Span));
        Assert.NotNull(founding.ProveCommit(last.EncodedProof.Span));
        Assert.NotNull(GroupKeys.Load(keys.PublicKeys).ProveCommit(oldProof.Span));
        await cluster.KillAsync(4);
        Assert.Matches("group 1: .* [1-9][0-9]* consistent, 0 contradicted", (await CommandLine.RunAsync("verify", cluster.DataOf(1), cluster.DataOf(4))).ToString());
    }

    [Theory]
    [InlineData(Host.Standalone)]
    [InlineData(Host.AkkaSql)]
    public async Task A_member_votes_on_without_its_snapshots_and_manifest_and_misses_its_journal_by_itself(Host host)
    {
        await using var cluster = new HostCluster(host, nodes: 4);
        TestKeys keys = await StartAsync(cluster);
        await using ActorPhysicsClient client = await keys.ConnectAsync(cluster.AddressOf(2));
        var kv = new KvClient(client, Group);
        await cluster.KillAsync(1);
        await WriteAsync();

        await LoseAsync(cluster, host, ["snapshots", "manifest"], "DELETE FROM actorphysics_snapshot; DELETE FROM actorphysics_journal WHERE manifest = 'node.1'");
        await WriteAsync();

        // The standalone node keeps only its registry, and the other only its snapshots.
        await LoseAsync(cluster, host, ["journal", "snapshots"], "DELETE FROM actorphysics_journal");
        await UntilSaysAsync(cluster, "health", "its journal is gone");

        // Every write needs the vote of member 4.
        async Task WriteAsync()
        {
            for (int count = 0; count < 12; count++)
            {
                await kv.AddAsync("n", 1);
            }
        }
    }

    private static async Task<TestKeys> StartAsync(HostCluster cluster)
    {
        TestKeys keys = await TestKeys.CreateAsync(Path.Combine(cluster.Folder, "keys"), "signed");
        cluster.Overrides = node => keys.SettingsOf(node) + $$"""actorphysics { cluster.id = signed, config.group = 0, groups = [{{TestKeys.Group}}], snapshots.every-entries = 4 }""";
        await cluster.StartAsync();
        await HostCluster.UntilAsync(async () => (await cluster.RunAsync("health")).Output.StartsWith("healthy", StringComparison.Ordinal));
        return keys;
    }

    private static Task UntilSaysAsync(HostCluster cluster, string command, string text) =>
        HostCluster.UntilAsync(async () => (await cluster.RunAsync(command)).Output.Contains(text, StringComparison.Ordinal));

    private static async Task LoseAsync(HostCluster cluster, Host host, string[] folders, string deletion)
    {
        await cluster.KillAsync(4);
        if (host == Host.AkkaSql)
        {
            await using var database = new SqliteConnection(new SqliteConnectionStringBuilder { DataSource = cluster.DataOf(4), Pooling = false }.ToString());
            await database.OpenAsync();
            await using var command = new SqliteCommand(deletion, database);
            Assert.NotEqual(0, await command.ExecuteNonQueryAsync());
        }
        else
        {
            Array.ForEach(folders, folder => Directory.Delete(Path.Combine(cluster.DataOf(4), folder), recursive: true));
        }

        await cluster.StartAsync(4);
    }
}
