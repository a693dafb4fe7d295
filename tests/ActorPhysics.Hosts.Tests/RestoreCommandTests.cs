using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

public sealed class RestoreCommandTests
{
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
