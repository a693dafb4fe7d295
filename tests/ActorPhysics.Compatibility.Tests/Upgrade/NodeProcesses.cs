using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using ActorPhysics.Compatibility.Tests.Service;
using ActorPhysics.Testing;
using Xunit.Abstractions;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

/// <summary>Three nodes as child processes, each of which holds every group. The groups have the ids 1, 2 and so on.</summary>
internal sealed class NodeProcesses(ITestOutputHelper output, (string Name, string Machine)[] groups, string settings = "") : IDisposable
{
    private const string Variable = "ACTORPHYSICS_TEST_RELEASED_NODE";

    public static readonly string? Released = Environment.GetEnvironmentVariable(Variable);
    public static readonly bool ReleaseHasEntities = ReleaseHas("Entities");

    public static readonly string Current = typeof(CurrentNode).Assembly.Location;
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(4);

    // A dotless i, a minus sign of its own, and another calendar.
    private static readonly string[] Locales = ["tr_TR.UTF-8", "sv_SE.UTF-8", "th_TH.UTF-8"];

    private readonly int[] _clientPorts = LoopbackPorts.Find(3);
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-upgrade-");
    private readonly List<Process> _processes = [];
    private readonly ConcurrentQueue<string> _log = new();

    public int[] Ports { get; } = LoopbackPorts.Find(3);

    public string Folder => _folder.FullName;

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

    public static async Task<string> AskAsync(Process node, string line)
    {
        await node.StandardInput.WriteLineAsync(line);
        return await node.StandardOutput.ReadLineAsync().WaitAsync(Patience) ?? throw new InvalidOperationException("the node has ended");
    }

    public Process Start(string program, string host, int index, string version)
    {
        string dotnet = Path.GetFullPath("../../../dotnet", RuntimeEnvironment.GetRuntimeDirectory());
        string text = host == "template" ? TemplateSettingsOf(index) : SettingsOf(host, index);
        Process process = Process.Start(new ProcessStartInfo(dotnet, [program, host, text, version])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = _folder.FullName,

            // Each new node has a culture of its own, and the released ones have none.
            Environment = { ["DOTNET_SYSTEM_GLOBALIZATION_INVARIANT"] = program == Current ? "0" : "1", ["LC_ALL"] = Locales[index] },
        })!;
        _processes.Add(process);
        process.ErrorDataReceived += (_, line) => _log.Enqueue($"node {index + 1}, version {version}: {line.Data}");
        process.BeginErrorReadLine();
        return process;
    }

    private static bool ReleaseHas(string library) =>
        !string.IsNullOrEmpty(Released) && File.Exists(Path.Combine(Path.GetDirectoryName(Released)!, $"ActorPhysics.{library}.dll"));

    /// <summary>As in the template's launch profiles, and with an archive. Every time-out and size keeps its default.</summary>
    private string TemplateSettingsOf(int index) => string.Join('\n', (string[])
    [
        .. Ports.Select((port, i) => $"Nodes:{i}=127.0.0.1:{port}"),
        $"NodeId={index + 1}",
        $"ClientAddress=127.0.0.1:{_clientPorts[index]}",
        $"ConnectionString=Data Source=node-{index}.db",
        $"Archive={TemplateService.ArchiveIn(Folder)}",
    ]);

    private string SettingsOf(string host, int index)
    {
        // A node that comes back must join the others, not found a cluster.
        IEnumerable<int> seeds = _processes.Count < Ports.Length ? Ports.Take(1) : Ports.Where((_, i) => i != index);
        string common = $$"""
            actorphysics {
              cluster { id = shop, nodes = [ {{string.Join(", ", Ports.Select((port, i) => $"{{ id = {i + 1}, name = n{i + 1}, address = \"127.0.0.1:{port}\" }}"))}} ] }
              node.id = {{index + 1}}
              groups = [ {{string.Join(", ", groups.Select((group, i) => $"{{ id = {i + 1}, name = {group.Name}, machine = {group.Machine}, members = [1, 2, 3] }}"))}} ]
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
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{Ports[index]}}, batching.enabled = off }
            }
            """;
        return $"{common}\n{settings}\n{(host == "akka" ? akka : standalone)}";
    }

    [AttributeUsage(AttributeTargets.Method)]
    public sealed class ReleaseTheoryAttribute : TheoryAttribute
    {
        /// <param name="needs">A library that the release must have.</param>
        public ReleaseTheoryAttribute(string needs = "Core") =>
            Skip = ReleaseHas(needs) ? null : $"{Variable} names no build of a release with ActorPhysics.{needs} (.ci/released-node makes one)";
    }
}
