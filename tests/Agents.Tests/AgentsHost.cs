using ActorPhysics.Akka.Testing;
using ActorPhysics.Samples.Agents.Mock;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.AI;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Samples.Agents.Tests;

/// <summary>The sample's service with its node in memory and on a fake clock. Its real client calls the mock provider over loopback.</summary>
internal sealed class AgentsHost : IAsyncDisposable
{
    private readonly DirectoryInfo _files = Directory.CreateTempSubdirectory("agents-files-");
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly FakeTimeProvider _clock = new();
    private readonly WebApplication _app;

    private AgentsHost(MockProvider provider, string environment)
    {
        Provider = provider;
        WebApplicationBuilder builder = WebApplication.CreateBuilder(
        [
            "--urls=http://127.0.0.1:0", "--hostBuilder:reloadConfigOnChange=false", $"--environment={environment}",
            $"--Agents:Endpoint={provider.Endpoint}", $"--Agents:Tools={provider.Tools}", $"--Agents:Files={_files.FullName}",
        ]);
        builder.Logging.ClearProviders();
        builder.AddAgents().Services.UseActorPhysicsInMemory(_clock).RequireNodeParity()
            .AllowRealSystems("model", "tools", "resources");
        _app = builder.Build().MapAgents();
    }

    public MockProvider Provider { get; }

    public Books Books => Provider.Books;

    public string Url => $"{_app.Urls.Single()}/";

    public static async Task<AgentsHost> StartAsync(string environment = "Production")
    {
        var host = new AgentsHost(await MockProvider.StartAsync(), environment);
        await host._app.StartAsync(CancellationToken.None);
        host._http.BaseAddress = new Uri($"{host.Url}tenants/demo/");
        return host;
    }

    public async Task<string> PostAsync(string path, object? body = null)
    {
        using HttpResponseMessage response = await _http.PostAsJsonAsync(path, body, CancellationToken.None);
        string text = await response.Content.ReadAsStringAsync(CancellationToken.None);
        Assert.True(response.IsSuccessStatusCode, text);
        return text;
    }

    public async Task<string> PostAndSettleAsync(string path, object? body = null)
    {
        string text = await PostAsync(path, body);
        await SettleAsync();
        return text;
    }

    public async Task<T> GetAsync<T>(string path) => (await _http.GetFromJsonAsync<T>(path, AIJsonUtilities.DefaultOptions, CancellationToken.None))!;

    public Task SettleAsync(bool allowFailures = false) =>
        _app.Services.WaitForOwedWorkAsync(allowFailures, Eventually.Patience, CancellationToken.None);

    public Task AdvanceAsync(TimeSpan time) =>
        _app.Services.AdvanceTimeAsync(time, _clock.Advance, allowFailures: false, Eventually.Patience, CancellationToken.None);

    public Task UntilAsync(Func<Books, bool> condition) => Eventually.HoldsAsync(
        () => Task.FromResult(condition(Books)), () => $"{Books.Running.Length} of {Books.Calls.Length} calls are running.");

    /// <summary>Fails only if the calls stop coming, however long all of them take.</summary>
    public async Task UntilBilledAsync(int calls)
    {
        for (int seen = 0; seen < calls; seen = Books.Calls.Length)
        {
            await UntilAsync(books => books.Calls.Length > seen);
        }
    }

    public Task StopAsync() => _app.StopAsync(CancellationToken.None);

    public async ValueTask DisposeAsync()
    {
        await Provider.DisposeAsync();
        await _app.StopAsync(CancellationToken.None);
        await _app.DisposeAsync();
        _http.Dispose();
        _files.Delete(recursive: true);
    }
}
