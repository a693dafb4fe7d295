using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using ActorPhysics.Testing;
using Xunit.Abstractions;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

/// <summary>Three processes are replaced one at a time while the clients in all of them run transactions.</summary>
public sealed class RollingUpgradeTests(ITestOutputHelper output) : IDisposable
{
    private const string Variable = "ACTORPHYSICS_TEST_RELEASED_NODE";

    private static readonly string? Released = Environment.GetEnvironmentVariable(Variable);
    private static readonly string Current = typeof(CurrentNode).Assembly.Location;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(4);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-upgrade-");
    private readonly int[] _ports = LoopbackPorts.Find(3);
    private readonly List<Process> _processes = [];
    private readonly ConcurrentQueue<string> _log = new();

    [Fact]
    public Task A_new_command_waits_until_every_member_runs_the_new_machine() => RollAsync("standalone", Current);

    [ReleaseTheory]
    [InlineData("standalone")]
    [InlineData("akka")]
    public Task The_released_runtime_and_its_machine_are_upgraded_under_load(string host) => RollAsync(host, Released!);

    public void Dispose()
    {
        foreach (Process process in _processes)
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        output.WriteLine(string.Join('\n', _log.TakeLast(100)));
        _folder.Delete(recursive: true);
    }

    private static async Task<string> AskAsync(Process node, string line)
    {
        await node.StandardInput.WriteLineAsync(line);
        return await node.StandardOutput.ReadLineAsync().WaitAsync(Patience) ?? throw new InvalidOperationException("the node has ended");
    }

    private async Task RollAsync(string host, string oldProgram)
    {
        Process[] nodes = [.. _ports.Select((_, index) => Start(oldProgram, host, index, version: "1"))];
        List<string> outcomes = [];
        for (int index = 0; index < nodes.Length; index++)
        {
            await Task.WhenAll(nodes.Select(node => AskAsync(node, "progress")));
            outcomes.Add(await AskAsync(nodes[index], "outcomes"));
            nodes[index].StandardInput.Close();
            await nodes[index].WaitForExitAsync().WaitAsync(Patience);
            if (index == nodes.Length - 1)
            {
                // The leaders run version 2 now, and a quorum with them. The last member does not.
                await AskAsync(nodes[0], "progress");
                Assert.Equal("Aborted", await AskAsync(nodes[0], "00:00:00.5"));
            }

            nodes[index] = Start(Current, host, index, version: "2");
        }

        await AskAsync(nodes[2], "progress");
        Assert.Equal("2 2", await AskAsync(nodes[0], "00:00:50"));

        // From here on no quorum exists without the last node.
        outcomes.Add(await AskAsync(nodes[0], "outcomes"));
        nodes[0].Kill();
        await AskAsync(nodes[2], "progress");
        outcomes.AddRange(await Task.WhenAll(nodes[1..].Select(node => AskAsync(node, "outcomes"))));

        // No commit was lost or applied twice, no abort took effect, and both groups saw the same order.
        string[] results = [.. outcomes.SelectMany(line => line.Split(';')).OrderBy(result => result.Length).ThenBy(result => result, StringComparer.Ordinal)];
        Assert.Equal(Enumerable.Range(1, results.Length).Select(count => $"{count} {count}"), results);
    }

    private Process Start(string program, string host, int index, string version)
    {
        string dotnet = Path.GetFullPath("../../../dotnet", RuntimeEnvironment.GetRuntimeDirectory());
        Process process = Process.Start(new ProcessStartInfo(dotnet, [program, host, SettingsOf(host, index), version])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = _folder.FullName,
        })!;
        _processes.Add(process);
        process.ErrorDataReceived += (_, line) => _log.Enqueue($"node {index + 1}, version {version}: {line.Data}");
        process.BeginErrorReadLine();
        return process;
    }

    private string SettingsOf(string host, int index)
    {
        // A node that comes back must join the others, not found a cluster.
        IEnumerable<int> seeds = _processes.Count < _ports.Length ? _ports.Take(1) : _ports.Where((_, i) => i != index);
        string common = $$"""
            actorphysics {
              cluster { id = shop, nodes = [ {{string.Join(", ", _ports.Select((port, i) => $"{{ id = {i + 1}, name = n{i + 1}, address = \"127.0.0.1:{port}\" }}"))}} ] }
              node.id = {{index + 1}}
              groups = [ { id = 1, name = left, machine = tally, members = [1, 2, 3] }, { id = 2, name = right, machine = tally, members = [1, 2, 3] } ]
              snapshots.every-entries = 200
            }
            """;
        string standalone = $$"""
            actorphysics { node.data-dir = "node-{{index}}", journal { segment-bytes = 8 MiB, disk-reserve-bytes = 4 MiB } }
            """;
        string akka = $$"""
            actorphysics.journal.connection-string = "Data Source=node-{{index}}.db"
            actorphysics.protocol { heartbeat-interval = 200 ms, election-timeout { min = 2 s, max = 3 s } }
            akka {
              loglevel = WARNING
              actor.provider = cluster
              cluster.seed-nodes = [ {{string.Join(", ", seeds.Select(port => $"\"akka.tcp://shop@127.0.0.1:{port}\""))}} ]
              cluster { gossip-interval = 100 ms, leader-actions-interval = 100 ms, seed-node-timeout = 1 s, failure-detector.acceptable-heartbeat-pause = 20 s }
              remote.retry-gate-closed-for = 100 ms
              remote.use-passive-connections = off
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{_ports[index]}}, batching.enabled = off }
            }
            """;
        return $"{common}\n{(host == "akka" ? akka : standalone)}";
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class ReleaseTheoryAttribute : TheoryAttribute
    {
        public ReleaseTheoryAttribute() => Skip = string.IsNullOrEmpty(Released) ? $"{Variable} names no build of the release (.ci/released-node makes one)" : null;
    }
}
