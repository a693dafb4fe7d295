using ActorPhysics.Samples.Agents.Mock;
using ActorPhysics.Testing;

namespace ActorPhysics.Samples.Agents.Audit;

/// <summary>Three node processes. Each uses its name as its API key, so the provider's books say which node made a call.</summary>
internal sealed class Cluster : IDisposable
{
    public static readonly int[] Nodes = [1, 2, 3];

    private readonly string[] _peerAddresses = FindAddresses();
    private readonly string[] _webAddresses = FindAddresses();
    private readonly string _folder;
    private readonly ChildProcesses _processes;
    private readonly RetryingClient _http;
    private readonly MockProvider _provider;
    private readonly CancellationToken _cancellation;

    public Cluster(string folder, MockProvider provider, CancellationToken cancellation)
    {
        _folder = folder;
        _provider = provider;
        _cancellation = cancellation;
        _http = new RetryingClient(cancellation);
        _processes = new ChildProcesses(folder);
        _processes.Environment["DOTNET_STARTUP_HOOKS"] = typeof(StartupHook).Assembly.Location;
        _processes.Environment["DOTNET_hostBuilder__reloadConfigOnChange"] = "false";
        _processes.Environment["Physics__Archive"] = "none";
        _processes.Environment["no_proxy"] = "127.0.0.1";
    }

    public string[] ClientAddresses { get; } = FindAddresses();

    public static string NameOf(int node) => $"node-{node}";

    public string UrlOf(int node) => $"http://{_webAddresses[node - 1]}";

    public async Task StartAsync(int node)
    {
        _processes.Start(NameOf(node), "Agents",
        [
            $"--urls={UrlOf(node)}",
            $"--Physics:NodeId={node}",
            $"--Physics:ClientAddress={ClientAddresses[node - 1]}",
            $"--Physics:DataDirectory={Path.Combine(_folder, NameOf(node))}",
            .. _peerAddresses.Select((address, i) => $"--Physics:Nodes:{i}={address}"),
            $"--Agents:Endpoint={_provider.Endpoint}",
            $"--Agents:Tools={_provider.Tools}",
            $"--Agents:Key={NameOf(node)}",
        ]);
        await _http.SendAsync(HttpMethod.Get, () => $"{UrlOf(node)}/readyz", body: null);
    }

    public Task<int> StopAsync(int node) => _processes.StopAsync(NameOf(node), _cancellation);

    public void Kill(int node) => _processes.Kill(NameOf(node));

    /// <summary>Repeats the request until one of the nodes answers.</summary>
    public async Task<string> SendAsync(HttpMethod method, string path, object? body = null) =>
        await _http.SendAsync(method, () => UrlOf(Nodes[Random.Shared.Next(Nodes.Length)]) + path, body)
        ?? throw new InvalidOperationException($"{method} {path} was refused.");

    public void Dispose()
    {
        _processes.Dispose();
        _http.Dispose();
    }

    private static string[] FindAddresses() => [.. LoopbackPorts.Find(Nodes.Length).Select(port => $"127.0.0.1:{port}")];
}
