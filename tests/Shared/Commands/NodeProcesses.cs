using System.Collections.Immutable;
using System.Globalization;
using ActorPhysics.Client;
using ActorPhysics.Hosting.Tests.Transport;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Testing;

namespace ActorPhysics.Cli.Tests;

/// <summary>
/// Nodes of either host in processes of their own, at default settings but for small journal files. Nodes are numbered from 1.
/// Akka.NET nodes run as in the template's manifests: with the write-ahead log, the direct link, and mutual TLS on both ports.
/// </summary>
internal class NodeProcesses : IAsyncDisposable
{
    public const int Count = 3;

    /// <summary>Where every node listens in a <see cref="Network"/>.</summary>
    public const int ClientPort = 7000;

    private const int RemotingPort = 7001;
    private const int ClientParty = 9;
    private const string NodeNamePattern = "node-{node}.processes";
    private const string AdminName = "admin.processes";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-processes-");
    private readonly CliProcess?[] _processes;
    private readonly NetworkNamespace? _network;
    private readonly bool _onAkka;

    // Both are null for standalone nodes, which use no TLS.
    private readonly CertificateMaker? _certificates;
    private readonly TlsOptions? _admin;

    /// <param name="count">How many nodes.</param>
    /// <param name="settings">HOCON inside the section <c>actorphysics</c>, the same for all nodes.</param>
    /// <param name="network">Where the nodes and commands run; null for this machine's loopback. It is disposed with the nodes.</param>
    /// <param name="rootSettings">HOCON from the root, the same for all nodes.</param>
    public NodeProcesses(int count = Count, string settings = "", bool onAkka = false, NetworkNamespace? network = null, string rootSettings = "")
    {
        (_processes, _network, _onAkka) = (new CliProcess?[count], network, onAkka);
        _certificates = onAkka ? new CertificateMaker() : null;
        _admin = _certificates?.Issue("admin", [AdminName]);
        Addresses = NewAddresses(ClientPort);
        Ports = [.. Addresses.Select(address => address.Port)];
        IEnumerable<string> nodes = (onAkka ? NewAddresses(RemotingPort) : Addresses).Select((address, index) =>
            string.Create(CultureInfo.InvariantCulture, $"{{ id = {index + 1}, name = n{index + 1}, address = \"{address}\" }}"));
        Write("common.conf", $$"""
            {{(_certificates is null ? "" : ProductionSettings(_certificates, count))}}
            actorphysics {
              cluster { id = processes, needs-all-founders = off, nodes = [ {{string.Join(", ", nodes)}} ] }
              {{(onAkka ? "wal" : "journal")}} { segment-bytes = 8 MiB, disk-reserve-bytes = 4 MiB }
              snapshots.every-log-bytes = 2 MiB
              {{settings}}
            }
            {{rootSettings}}
            """);
        for (int node = 1; node <= count; node++)
        {
            string own = onAkka
                ? $"node.client-address = \"{Addresses[node - 1]}\", wal.dir = {Quoted.Hocon(DataOf(node))}"
                : $"node.data-dir = {Quoted.Hocon(DataOf(node))}";
            Write($"n{node}.conf", $$"""
                include required(file("common.conf"))
                actorphysics { node.id = {{node}}, {{own}} }
                """);
        }
    }

    public NetworkNamespace Network => _network ?? throw new InvalidOperationException("These nodes have no network of their own.");

    /// <summary>What the running nodes have logged.</summary>
    public string Logs => string.Join('\n', _processes.Select((process, index) => $"node {index + 1}:\n{process?.Text}"));

    protected virtual string LogLevel => "Warning";

    public CliProcess this[int node] => _processes[node - 1] ?? throw new InvalidOperationException($"node {node} does not run");

    public int[] Ports { get; }

    public ImmutableArray<NodeAddress> Addresses { get; }

    /// <summary>The addresses as the command takes them.</summary>
    public string Nodes => string.Join(',', Addresses);

    private string[] TlsArguments => _admin is null
        ? []
        : ["--ca", _admin.AuthorityPath, "--certificate", _admin.CertificatePath, "--key", _admin.KeyPath!, "--node-name-pattern", NodeNamePattern];

    public string DataOf(int node) => Path.Combine(_folder.FullName, $"n{node}");

    public string ConfigOf(int node) => Path.Combine(_folder.FullName, $"n{node}.conf");

    /// <returns>The file's path.</returns>
    public string Write(string name, string text)
    {
        string path = Path.Combine(_folder.FullName, name);
        File.WriteAllText(path, text);
        return path;
    }

    /// <summary>Ends when every replica follows a leader. A node serves clients before its peers have connected to it.</summary>
    public async Task StartAllAsync()
    {
        QuickLevelGuardAttribute.RefusePrivateCluster();
        await Task.WhenAll(Enumerable.Range(1, _processes.Length).Select(StartAsync));
        await UntilHealthyAsync();
    }

    public Task UntilHealthyAsync()
    {
        CliResult? health = null;
        return Eventually.HoldsAsync(async () => (health = await RunAsync("health", "--strict")).ExitCode == 0, () => $"{health}\n{Logs}");
    }

    public async Task StartAsync(int node)
    {
        string host = _onAkka ? "akka" : "standalone";
        string[] command = ["node", "--host", host, "--config", ConfigOf(node), "--until-input-ends", "--log-level", LogLevel];
        CliProcess process = _network is null ? CliProcess.Start(command) : CliProcess.StartThrough(_network.LauncherOf(node), command);
        _processes[node - 1] = process;
        await process.SaysAsync("serves at");
    }

    public async Task KillAsync(int node)
    {
        CliProcess process = Take(node);
        await process.KillAsync();
        await process.DisposeAsync();
    }

    /// <summary>Stops a node in good order.</summary>
    /// <returns>Its exit code.</returns>
    public async Task<int> StopAsync(int node)
    {
        CliProcess process = Take(node);
        int code = await process.EndInputAsync();
        await process.DisposeAsync();
        return code;
    }

    public Task<ActorPhysicsClient> ConnectAsync() => ActorPhysicsClient.ConnectAsync(new ClientOptions
    {
        Nodes = Addresses,
        Name = "test",
        RequestTimeout = TimeSpan.FromSeconds(20),
        ConnectTimeout = SteadyLeader.ConnectTimeout,
        Tls = _admin is null
            ? null
            : ClientTlsOptions.FromFiles(_admin.AuthorityPath, _admin.CertificatePath, _admin.KeyPath) with { NodeNamePattern = NodeNamePattern },
    });

    /// <summary>Runs a client command against the nodes.</summary>
    public Task<CliResult> RunAsync(params string[] arguments) => _network is null
        ? Cli.RunAsync([.. arguments, "--nodes", Nodes, .. TlsArguments])
        : Cli.RunThroughAsync(_network.LauncherOf(ClientParty), [.. arguments, "--nodes", Nodes, .. TlsArguments]);

    public async ValueTask DisposeAsync()
    {
        foreach (CliProcess process in _processes.OfType<CliProcess>())
        {
            await process.DisposeAsync();
        }

        _network?.Dispose();
        _certificates?.Dispose();
        _folder.Delete(recursive: true);
    }

    /// <summary>As in the manifests, the nodes share one certificate with all their names.</summary>
    private static string ProductionSettings(CertificateMaker certificates, int count)
    {
        string[] names = [.. Enumerable.Range(1, count).Select(node => NodeNamePattern.Replace("{node}", $"{node}", StringComparison.Ordinal))];
        TlsOptions files = certificates.Issue("node", names);
        return $$"""
            akka.remote.dot-netty.tcp.enable-ssl = on
            actorphysics {
              persistence.journal = "actorphysics.wal"
              node.direct-link = on
              access.grants = [ { client = "{{AdminName}}", role = admin } ]
              transport.tls {
                enabled = on
                certificate = {{Quoted.Hocon(files.CertificatePath)}}
                key = {{Quoted.Hocon(files.KeyPath!)}}
                ca = {{Quoted.Hocon(files.AuthorityPath)}}
                node-name-pattern = "{{NodeNamePattern}}"
              }
            }
            """;
    }

    private ImmutableArray<NodeAddress> NewAddresses(int portInNetwork) => _network is null
        ? [.. LoopbackPorts.Find(_processes.Length).Select(port => new NodeAddress("127.0.0.1", port))]
        : [.. Enumerable.Range(1, _processes.Length).Select(node => new NodeAddress(NetworkNamespace.AddressOf(node), portInNetwork))];

    private CliProcess Take(int node)
    {
        CliProcess process = this[node];
        _processes[node - 1] = null;
        return process;
    }
}
