using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Three node processes of either host in a <see cref="NetworkNamespace"/>, with the key-value group 1 and the config group 2. Commands run as party <see cref="Client"/>.</summary>
/// <param name="settings">HOCON from the root, the same for all nodes.</param>
internal sealed class PartitionedCluster(Host host, string settings = "") : IAsyncDisposable
{
    public const int Client = 9;
    public const int ClientPort = 7000;

    private const int RemotingPort = 7001;
    private static readonly int[] All = [1, 2, 3];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-partition-");
    private readonly Dictionary<int, CliProcess> _processes = [];

    public NetworkNamespace Network { get; } = new();

    /// <summary>What the nodes have logged.</summary>
    public string Logs => string.Join('\n', _processes.Select(node => $"node {node.Key}:\n{node.Value.Text}"));

    public CliProcess this[int node] => _processes[node];

    public async Task StartAllAsync()
    {
        Array.ForEach(All, Start);
        await UntilHealthyAsync();
    }

    public Task UntilHealthyAsync() => Eventually.HoldsAsync(async () => (await RunAsync("health", "--strict")).ExitCode == 0, () => $"the cluster is not healthy\n{Logs}");

    public Task<CliResult> RunAsync(params string[] arguments) => CommandLine.RunThroughAsync(
        Network.LauncherOf(Client), [.. arguments, "--nodes", string.Join(',', All.Select(node => $"{NetworkNamespace.AddressOf(node)}:{ClientPort}"))]);

    public async ValueTask DisposeAsync()
    {
        foreach (CliProcess process in _processes.Values)
        {
            await process.DisposeAsync();
        }

        Network.Dispose();
        _folder.Delete(recursive: true);
    }

    private void Start(int node)
    {
        string data = _folder.CreateSubdirectory($"n{node}").FullName;
        string file = Path.Combine(_folder.FullName, $"n{node}.conf");
        IEnumerable<string> nodes = All.Select(each => $"{{ id = {each}, name = n{each}, address = \"{NetworkNamespace.AddressOf(each)}:{(host == Host.Akka ? RemotingPort : ClientPort)}\" }}");
        string storage = host == Host.Akka
            ? $"node.client-address = \"{NetworkNamespace.AddressOf(node)}:{ClientPort}\", journal.connection-string = {Quoted.Hocon($"Data Source={data}/node.db")}"
            : $"node.data-dir = {Quoted.Hocon(data)}, journal {{ segment-bytes = 4 MiB, disk-reserve-bytes = 1 MiB }}";
        File.WriteAllText(file, $$"""
            actorphysics {
              cluster { id = partition, nodes = [ {{string.Join(", ", nodes)}} ] }
              groups = [ { id = 1, name = main, members = [1, 2, 3] }, { id = 2, name = config, machine = config, members = [1, 2, 3] } ]
              config.group = 2
              node.id = {{node}}
              {{storage}}
            }
            {{settings}}
            """);
        _processes[node] = CliProcess.StartThrough(Network.LauncherOf(node), "node", "--host", host == Host.Akka ? "akka" : "standalone", "--config", file, "--until-input-ends");
    }
}
