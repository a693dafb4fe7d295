using System.Text.Json;
using ActorPhysics.Testing;

namespace ActorPhysics.Samples.Reservations;

/// <summary>Three node processes, and an HTTP client that repeats each request under its idempotency key until a node answers.</summary>
internal sealed class Theatre(string folder, string cards, CancellationToken cancellation) : IDisposable
{
    public const int Nodes = 3;

    private readonly int[] _ports = LoopbackPorts.Find(2 * Nodes);
    private readonly ChildProcesses _processes = new(folder);
    private readonly RetryingClient _http = new(cancellation);

    public string UrlOf(int node) => $"http://127.0.0.1:{_ports[Nodes + node - 1]}";

    /// <param name="build">The name of a program beside this one.</param>
    public void Start(int node, string build = "Reservations")
    {
        string[] arguments =
        [
            $"--urls={UrlOf(node)}", $"--Cards={cards}", $"--Physics:NodeId={node}",
            $"--Physics:ConnectionString=Data Source=node-{node}.db", .. _ports[..Nodes].Select((port, i) => $"--Physics:Nodes:{i}=127.0.0.1:{port}"),
        ];
        _processes.Start($"node-{node}", build, arguments);
    }

    public void Kill(int node) => _processes.Kill($"node-{node}");

    /// <summary>Returns false if the request was refused.</summary>
    public async Task<bool> PostAsync(string path, object body, int? node = null) => await SendAsync(HttpMethod.Post, path, body, node) is not null;

    public async Task<JsonElement> GetAsync(string path, int? node = null) => JsonElement.Parse((await SendAsync(HttpMethod.Get, path, body: null, node))!);

    public async Task UntilAsync(Func<Task<bool>> condition)
    {
        while (!await condition())
        {
            await Task.Delay(200, cancellation);
        }
    }

    public void Dispose()
    {
        _processes.Dispose();
        _http.Dispose();
    }

    private Task<string?> SendAsync(HttpMethod method, string path, object? body, int? node) =>
        _http.SendAsync(method, () => UrlOf(node ?? Random.Shared.Next(1, Nodes + 1)) + path, body);
}
