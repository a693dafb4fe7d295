using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using ActorPhysics.Testing;

namespace ActorPhysics.Samples.Reservations;

/// <summary>Three node processes, and an HTTP client that repeats each request under its idempotency key until a node answers.</summary>
internal sealed class Theatre(string folder, string cards, CancellationToken cancellation) : IDisposable
{
    public const int Nodes = 3;

    private readonly int[] _ports = LoopbackPorts.Find(2 * Nodes);
    private readonly Dictionary<int, Process> _processes = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public string UrlOf(int node) => $"http://127.0.0.1:{_ports[Nodes + node - 1]}";

    /// <param name="build">The name of a program beside this one.</param>
    public void Start(int node, string build = "Reservations")
    {
        string[] arguments =
        [
            Path.Combine(AppContext.BaseDirectory, $"{build}.dll"), $"--urls={UrlOf(node)}", $"--Cards={cards}", $"--Physics:NodeId={node}",
            $"--Physics:ConnectionString=Data Source=node-{node}.db", .. _ports[..Nodes].Select((port, i) => $"--Physics:Nodes:{i}=127.0.0.1:{port}"),
        ];
        Process process = Process.Start(new ProcessStartInfo("dotnet", arguments) { WorkingDirectory = folder, RedirectStandardInput = true, RedirectStandardOutput = true })!;
        process.OutputDataReceived += (_, line) => File.AppendAllText(Path.Combine(folder, $"node-{node}.log"), line.Data + "\n");
        process.BeginOutputReadLine();
        _processes.Add(node, process);
    }

    /// <summary>Ends the process as <c>kill -9</c> does.</summary>
    public void Kill(int node)
    {
        using Process process = _processes[node];
        _processes.Remove(node);
        process.Kill();
        process.WaitForExit();
    }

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
        Array.ForEach([.. _processes.Keys], Kill);
        _http.Dispose();
    }

    private async Task<string?> SendAsync(HttpMethod method, string path, object? body, int? node)
    {
        string key = Guid.NewGuid().ToString();
        while (true)
        {
            using var request = new HttpRequestMessage(method, UrlOf(node ?? Random.Shared.Next(1, Nodes + 1)) + path) { Content = body is null ? null : JsonContent.Create(body) };
            request.Headers.Add("Idempotency-Key", key);
            try
            {
                using HttpResponseMessage response = await _http.SendAsync(request, cancellation);
                return response.StatusCode == HttpStatusCode.Conflict ? null : await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(cancellation);
            }
            catch (HttpRequestException failure) when (failure.StatusCode is null or HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout)
            {
                await Task.Delay(100, cancellation);
            }
        }
    }
}
