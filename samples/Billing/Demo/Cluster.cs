using System.Text.Json;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Testing;

namespace ActorPhysics.Samples.Billing.Demo;

/// <summary>Three node processes, and an HTTP client that repeats each request until one of them answers.</summary>
internal sealed class Cluster : IDisposable
{
    public const string FirstBuild = "Billing.Service";
    public const string NextBuild = "Billing.NextBuild";

    private static readonly int[] Nodes = [1, 2, 3];

    private readonly string[] _peerAddresses = FindAddresses(Nodes.Length);
    private readonly string[] _clientAddresses = FindAddresses(Nodes.Length);
    private readonly string[] _webAddresses = FindAddresses(Nodes.Length);
    private readonly ChildProcesses _processes;
    private readonly RetryingClient _http;
    private readonly string _folder;
    private bool _isRestored;

    public Cluster(string folder, CancellationToken cancellation)
    {
        _folder = folder;
        _http = new RetryingClient(cancellation);
        _processes = new ChildProcesses(folder);
        _processes.Environment["DOTNET_STARTUP_HOOKS"] = typeof(StartupHook).Assembly.Location;
        _processes.Environment["DOTNET_hostBuilder__reloadConfigOnChange"] = "false";
        _processes.Environment["Logging__LogLevel__Default"] = "Warning";
        _processes.Environment["Physics__Archive"] = "none";
        _processes.Environment["no_proxy"] = "127.0.0.1";
    }

    public string ProviderUrl { get; } = $"http://{FindAddresses(1)[0]}/";

    public string BackupPath => Path.Combine(_folder, "billing.backup");

    /// <summary>The value of the command line's <c>--nodes</c>.</summary>
    public string ClientAddresses => string.Join(',', _clientAddresses);

    public string UrlOf(int node) => $"http://{_webAddresses[node - 1]}";

    public Task StartAllAsync(string build) => Task.WhenAll(Nodes.Select(node => StartAsync(node, build)));

    public void KillAll() => Array.ForEach(Nodes, Kill);

    /// <summary>Kills one node after the other, and starts the build in its place.</summary>
    public async Task RollOutAsync(string build)
    {
        foreach (int node in Nodes)
        {
            Kill(node);
            await StartAsync(node, build);
        }
    }

    /// <summary>Does what <c>actorphysics backup</c> does.</summary>
    public async Task BackUpAsync(CancellationToken cancellation)
    {
        await using ActorPhysicsClient client = await ConnectAsync(cancellation);
        await BackupFile.SaveAsync(BackupPath, file => new BackupClient(client).WriteAsync(file, progress: null, cancellation));
    }

    /// <summary>Unpacks the backup once, as <c>actorphysics restore</c> does, and copies it for each node.</summary>
    /// <remarks>From now on the nodes start on other storage, which is empty.</remarks>
    public void UnpackBackup()
    {
        string unpacked = Path.Combine(_folder, "unpacked");
        BackupFile.RestoreWithErased(BackupPath, unpacked);
        Array.ForEach(Nodes, node => CopyFolder(unpacked, RestoreFolderOf(node)));
        _isRestored = true;
    }

    public Task<ActorPhysicsClient> ConnectAsync(CancellationToken cancellation)
    {
        var patience = TimeSpan.FromMinutes(1);
        var options = new ClientOptions
        {
            Nodes = [.. _clientAddresses.Select(NodeAddress.Parse)],
            ConnectTimeout = patience,
            RequestTimeout = patience,
        };
        return ActorPhysicsClient.ConnectAsync(options, cancellation);
    }

    public Task PostAsync(string path, object? body = null) => SendAsync(HttpMethod.Post, path, body);

    public async Task<T> GetAsync<T>(string path) =>
        JsonSerializer.Deserialize<T>(await SendAsync(HttpMethod.Get, path, body: null), JsonSerializerOptions.Web)!;

    public void Dispose()
    {
        _processes.Dispose();
        _http.Dispose();
    }

    private static string[] FindAddresses(int count) => [.. LoopbackPorts.Find(count).Select(port => $"127.0.0.1:{port}")];

    private static void CopyFolder(string source, string target)
    {
        foreach (string file in Directory.EnumerateFiles(source, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(target, Path.GetRelativePath(source, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }
    }

    private string RestoreFolderOf(int node) => Path.Combine(_folder, $"unpacked-{node}");

    private string[] StorageOptionsOf(int node) => _isRestored
        ? [$"--Physics:DataDirectory={_folder}/restored-node-{node}", $"--Physics:RestoreFrom={RestoreFolderOf(node)}"]
        : [$"--Physics:DataDirectory={_folder}/node-{node}"];

    private async Task<string> SendAsync(HttpMethod method, string path, object? body) =>
        await _http.SendAsync(method, () => UrlOf(Nodes[Random.Shared.Next(Nodes.Length)]) + path, body)
        ?? throw new InvalidOperationException($"{method} {path} was refused.");

    private void Kill(int node) => _processes.Kill($"node-{node}");

    private async Task StartAsync(int node, string build)
    {
        _processes.Start($"node-{node}", build,
        [
            $"--urls={UrlOf(node)}",
            $"--Physics:NodeId={node}",
            $"--Physics:ClientAddress={_clientAddresses[node - 1]}",
            .. StorageOptionsOf(node),
            .. _peerAddresses.Select((address, i) => $"--Physics:Nodes:{i}={address}"),
            $"--Billing:Provider={ProviderUrl}",
            "--Billing:IsDemo=true",
            "--Billing:Day=00:00:00.4",
            "--Billing:PollInterval=00:00:01",
        ]);
        await _http.SendAsync(HttpMethod.Get, () => $"{UrlOf(node)}/readyz", body: null);
    }
}
