using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Streams;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class RestoreCommandTests
{
    [Fact]
    public async Task Verify_lists_groups_and_spaces_of_every_kind()
    {
        const string Spaces = "spaces = [ { name = events, machine = stream, shards = 2, replicas = 1 }, { name = carts, mode = causal, replicas = 1 } ]";
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, Spaces).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await HostCluster.UntilAsync(async () => (await new ControlClient(client).SpacesAsync()).Any(space => space is { Settings.Name: "events", Stage: SpaceStage.Serving }));
        await new StreamClient(client, "events").AppendAsync("log", [new NewEvent(new byte[100_000])]);
        await new CausalSpaceClient(client, "carts").UpdateAsync(CrdtUpdate.Increment("likes"));
        string file = Path.Combine(cluster.Folder, "backup");
        await BackupFile.SaveAsync(file, output => new BackupClient(client).WriteAsync(output));

        JsonArray contents = JsonNode.Parse((await CommandLine.RunAsync("restore", file, "--verify", "--json")).Output)!["contents"]!.AsArray();

        Assert.Equal(
            ["causal space/carts//1", "group/config/config/1", "group/main/kv/1", "space/events/stream/2"],
            contents.Select(item => $"{item!["kind"]}/{item["name"]}/{item["machine"]}/{item["groups"]}"));
        Assert.InRange((long)contents[^1]!["bytes"]!, 100_000, 110_000);
    }

    [Fact]
    public async Task The_cluster_command_serves_a_restored_folder_and_a_damaged_backup_is_refused()
    {
        await using HostCluster old = await new HostCluster(Host.Standalone, nodes: 1).StartAsync();
        (string file, string data) = (Path.Combine(old.Folder, "backup"), Path.Combine(old.Folder, "restored"));
        await old.SucceedsAsync("put", "key", "value");
        Assert.Contains("2 of 2 groups", (await old.RunAsync("backup", file)).Errors, StringComparison.Ordinal);

        await File.WriteAllBytesAsync(file + "-cut", (await File.ReadAllBytesAsync(file))[..^1]);
        CliResult damaged = await CommandLine.RunAsync("restore", file + "-cut", "--data", data);
        Assert.Equal((1, $"error: The backup '{file}-cut' is damaged: it ends too early."), (damaged.ExitCode, damaged.FirstError));

        Assert.Equal(0, (await CommandLine.RunAsync("restore", file, "--data", data)).ExitCode);
        int port = LoopbackPorts.Find(1)[0];
        await using CliProcess cluster = CliProcess.Start("cluster", "--data", data, "--nodes", "1", "--base-port", $"{port}");
        await cluster.SaysAsync("ready: ");
        Assert.Equal("value\n", (await CommandLine.RunAsync("get", "key", "--timeout", "50", "--nodes", $"127.0.0.1:{port}")).Output);
        await cluster.StopAsync();
    }
}
