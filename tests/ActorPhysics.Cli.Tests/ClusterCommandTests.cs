using System.Diagnostics;
using System.Globalization;
using ActorPhysics.Testing;

namespace ActorPhysics.Cli.Tests;

/// <summary>The cluster on one machine, which one command runs.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ClusterCommandTests
{
    [UnixFact]
    public async Task A_cluster_says_when_it_is_ready_restarts_a_killed_node_keeps_its_data_and_ends_with_its_nodes()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("actorphysics-cluster-");
        int basePort = LocalCluster.FreePortRange(3);
        string[] command = ["cluster", "--nodes", "3", "--data", folder.FullName, "--base-port", $"{basePort}"];
        string nodes = $"127.0.0.1:{basePort},127.0.0.1:{basePort + 2}";

        await using (CliProcess cluster = CliProcess.Start(command))
        {
            await cluster.SaysAsync("ready: ");
            CliResult put = await Cli.RunAsync("put", "k", "v", "--nodes", nodes);
            Assert.True(put.ExitCode == 0, put.ToString());

            int[] processes = ProcessesIn(cluster.Text);
            Assert.Equal(3, processes.Length);
            Process.GetProcessById(processes[1]).Kill();
            await cluster.SaysAsync($"process {processes[1]} ended");
            await Eventually.HoldsAsync(() => Task.FromResult(ProcessesIn(cluster.Text).Length == 4), () => cluster.Text);

            Assert.Equal(0, await cluster.TerminateAsync());
            Assert.All(ProcessesIn(cluster.Text), process => Assert.False(IsAlive(process), $"process {process} outlived its cluster"));
        }

        await using (CliProcess again = CliProcess.Start(command))
        {
            await again.SaysAsync("ready: ");
            CliResult get = await Cli.RunAsync("get", "k", "--nodes", nodes);
            Assert.Equal((0, "v\n"), (get.ExitCode, get.Output));
            Assert.Equal(0, await again.TerminateAsync());
        }

        CliResult history = await Cli.RunAsync(["history", .. Directory.GetDirectories(folder.FullName)]);
        Assert.True(history.ExitCode == 0, history.ToString());
        folder.Delete(recursive: true);
    }

    [UnixFact]
    public async Task An_Akka_cluster_serves_the_same_commands_and_its_folder_is_not_opened_by_the_other_host()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("actorphysics; cluster-");
        int basePort = LocalCluster.FreePortRange(2);
        string[] command = ["cluster", "--nodes", "2", "--data", folder.FullName, "--base-port", $"{basePort}", "--host"];

        await using (CliProcess cluster = CliProcess.Start([.. command, "akka"]))
        {
            await cluster.SaysAsync("ready: ");
            CliResult put = await Cli.RunAsync("put", "k", "v", "--nodes", $"127.0.0.1:{basePort}");
            CliResult get = await Cli.RunAsync("get", "k", "--nodes", $"127.0.0.1:{basePort + 1}");
            Assert.Equal((0, "v\n"), (put.ExitCode, get.Output));
            Assert.True(File.Exists(Path.Combine(folder.FullName, "n2", "actorphysics.db")));
            Assert.Equal(0, await cluster.TerminateAsync());
        }

        Assert.Contains("holds a cluster of --host akka", (await Cli.RunAsync([.. command, "standalone"])).ToString(), StringComparison.Ordinal);
        folder.Delete(recursive: true);
    }

    /// <summary>The processes that were started, from lines like <c>n1: process 4711</c>.</summary>
    private static int[] ProcessesIn(string text) =>
    [
        .. text.Split('\n')
            .Select(line => line.Split(": process "))
            .Where(parts => parts.Length == 2 && int.TryParse(parts[1], CultureInfo.InvariantCulture, out _))
            .Select(parts => int.Parse(parts[1], CultureInfo.InvariantCulture)),
    ];

    private static bool IsAlive(int process)
    {
        try
        {
            using Process found = Process.GetProcessById(process);
            return !found.HasExited;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }
}
