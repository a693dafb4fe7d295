using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Client.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Backup;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class IncompleteBackupTests
{
    private const string Gap = "causal space 'carts' lacks any writes that only n2 has: it did not answer";

    private const string Settings = """
        actorphysics {
          groups = [ { id = 2, name = config, machine = config, members = [1] } ]
          spaces = [ { name = carts, mode = causal, replicas = 2 } ]
        }
        """;

    [Theory]
    [BothHosts]
    public async Task A_backup_names_a_silent_member_of_a_causal_space_and_so_does_its_file(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 2) { Overrides = _ => Settings }.StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync(1);
        await new CausalSpaceClient(client, "carts").UpdateAsync(CrdtUpdate.Increment("likes"), replicas: 2);
        string file = Path.Combine(cluster.Folder, "backup");
        Assert.Empty((await BackupFile.SaveAsync(file, output => new BackupClient(client).WriteAsync(output))).Gaps);
        await cluster.KillAsync(2);

        BackupSummary saved = await BackupFile.SaveAsync(
            file, output => new BackupClient(client) { RequiresComplete = false }.WriteAsync(output));

        Assert.Equal(new BackupGap("carts", new NodeId(2), "it did not answer"), Assert.Single(saved.Gaps));
        Assert.Equal(saved, BackupFile.Verify(file));
        Assert.Equal(saved, BackupFile.Restore(file, Path.Combine(cluster.Folder, "restored")));
        Assert.NotEqual(saved, saved with { Gaps = [] });
    }

    [Fact]
    public async Task The_commands_name_what_is_lacking_and_go_on_only_when_asked_to_and_a_member_runs()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 2) { Overrides = _ => Settings }.StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync(1);
        await new CausalSpaceClient(client, "carts").UpdateAsync(CrdtUpdate.Increment("likes"), replicas: 2);
        await cluster.KillAsync(2);
        string file = Path.Combine(cluster.Folder, "backup");

        string[] said = (await cluster.SucceedsAsync("backup", file, "--require-complete", "false"))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        Assert.StartsWith("saved: ", said[0], StringComparison.Ordinal);
        Assert.Equal([$"incomplete: {Gap}"], said[1..]);
        JsonNode restored = JsonNode.Parse((await CommandLine.RunAsync("restore", file, "--data", Path.Combine(cluster.Folder, "restored"), "--json")).Output)!;
        Assert.True((bool)restored["incomplete"]!);
        Assert.Equal("""[{"space":"carts","node":2,"reason":"it did not answer"}]""", restored["gaps"]!.ToJsonString());

        byte[] earlier = await File.ReadAllBytesAsync(file);
        CliResult strict = await BackUpBrieflyAsync(cluster, file);
        Assert.Equal(4, strict.ExitCode);
        Assert.Contains(Gap, strict.Errors, StringComparison.Ordinal);
        Assert.Equal(earlier, await File.ReadAllBytesAsync(file));

        await cluster.SucceedsAsync("spaces", "remove-member", "carts", "node-1", "--force");
        CliResult none = await BackUpBrieflyAsync(cluster, file, "--require-complete", "false");
        Assert.Equal(4, none.ExitCode);
        Assert.Contains("no member of causal space 'carts' runs; n2: it did not answer", none.Errors, StringComparison.Ordinal);
    }

    /// <summary>The short timeout also bounds the first handshake, which a new process on a busy machine may miss.</summary>
    private static async Task<CliResult> BackUpBrieflyAsync(HostCluster cluster, params string[] arguments)
    {
        CliResult result = null!;
        await HostCluster.UntilAsync(async () =>
        {
            result = await CommandLine.RunAsync(["backup", .. arguments, "--timeout", "2", "--nodes", $"{cluster.AddressOf(1)}"]);
            return !result.Errors.Contains($"No node answered. {cluster.AddressOf(1)}: no answer in time.", StringComparison.Ordinal);
        });
        return result;
    }
}
