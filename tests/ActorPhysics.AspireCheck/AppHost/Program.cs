// Runs three nodes and a front end under Aspire's orchestrator, twice on the same folders. It throws if anything is amiss.
using System.Collections.Concurrent;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

const string Quiet = "--Logging:LogLevel:Default=Warning";
using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(15));
CancellationToken cancellation = deadline.Token;
using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });

// Stands in for Aspire's dashboard, and keeps what the nodes export.
ConcurrentQueue<(string Signal, byte[] Body)> exports = [];
await using WebApplication collector = WebApplication.Create(["--urls=http://127.0.0.1:0", Quiet]);
collector.MapPost("/v1/{signal}", async (string signal, HttpRequest request) =>
{
    using var body = new MemoryStream();
    await request.Body.CopyToAsync(body, cancellation);
    exports.Enqueue((signal, body.ToArray()));
});
collector.Lifetime.ApplicationStopping.Register(deadline.Cancel);
await collector.StartAsync(cancellation);

DirectoryInfo folder = Directory.CreateTempSubdirectory("actorphysics-aspire-");
try
{
    await RunAsync(CheckNewClusterAsync);
    await RunAsync(CheckRestartedClusterAsync);
    Console.WriteLine("Aspire: passed");
}
finally
{
    folder.Delete(recursive: true);
}

async Task RunAsync(Func<DistributedApplication, Task> check)
{
    var builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions
    {
        Args = [Quiet, "--environment=Development", "--ASPIRE_VERSION_CHECK_DISABLED=true", .. args],
        DisableDashboard = true,
        EnableResourceLogging = true,
    });
    builder.Services.AddLogging(logging => logging.AddFilter("Microsoft.Extensions.Diagnostics.HealthChecks", LogLevel.None));
    var bank = builder.AddActorPhysicsCluster<Projects.Service>("bank", dataDirectory: folder.FullName).WithNodes(node => Export(node, ""));
    var web = builder.AddProject<Projects.Service>("web").WithHttpEndpoint().WithHttpHealthCheck("/health").WithReference(bank).WaitFor(bank);
    Export(web, "/ignored");

    await using DistributedApplication app = builder.Build();
    try
    {
        await app.StartAsync(cancellation);
        foreach (string name in (string[])["bank-1", "bank-2", "bank-3", "web"])
        {
            await app.ResourceNotifications.WaitForResourceHealthyAsync(name, WaitBehavior.StopOnResourceUnavailable, cancellation);
        }

        await check(app);
    }
    finally
    {
        await app.StopAsync(CancellationToken.None);
    }
}

async Task CheckNewClusterAsync(DistributedApplication app)
{
    string trace = await DepositAsync(app, expected: 1);
    await UntilExportedAsync("traces", Convert.FromHexString(trace));
    await UntilExportedAsync("traces", Encoding.UTF8.GetBytes("rpc.system.name"));
    await UntilExportedAsync("metrics", Encoding.UTF8.GetBytes("actorphysics."));
    Assert.DoesNotContain(exports, export => export.Body.AsSpan().IndexOf("rpc.service"u8) >= 0);
    Assert.Contains("actorphysics.ready", await http.GetStringAsync($"{WebAddressOf(app, "bank-2")}/health", cancellation));
    foreach (string name in (string[])["bank", "bank-3"])
    {
        UrlSnapshot link = Assert.Single(StateOf(app, name).Urls, url => url.DisplayProperties.DisplayName == "ActorPhysics dashboard");
        Assert.False(link.IsInactive);
        Assert.Contains("<html", await http.GetStringAsync(link.Url, cancellation));
    }
}

async Task CheckRestartedClusterAsync(DistributedApplication app)
{
    await DepositAsync(app, expected: 2);
    Assert.True((await app.ResourceCommands.ExecuteCommandAsync("bank-1", KnownResourceCommands.StopCommand, cancellation)).Success);
    await DepositAsync(app, expected: 3);
    Assert.True((await app.ResourceCommands.ExecuteCommandAsync("bank-2", KnownResourceCommands.StopCommand, cancellation)).Success);
    await app.ResourceNotifications.WaitForResourceAsync("bank", state => state.Snapshot.HealthStatus == HealthStatus.Unhealthy, cancellation);
    Assert.True((await app.ResourceCommands.ExecuteCommandAsync("bank-1", KnownResourceCommands.StartCommand, cancellation)).Success);
    await app.ResourceNotifications.WaitForResourceHealthyAsync("bank", cancellation);
    await DepositAsync(app, expected: 4);
}

async Task<string> DepositAsync(DistributedApplication app, int expected)
{
    using HttpResponseMessage response = await http.PostAsync($"{WebAddressOf(app, "web")}/deposits", content: null, cancellation);
    JsonNode reply = (await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonNode>(cancellation))!;
    Assert.Equal(expected, (int)reply["cents"]!);
    Console.WriteLine($"Deposit {expected} is stored.");
    return (string)reply["trace"]!;
}

void Export(IResourceBuilder<ProjectResource> project, string path) => project
    .WithEnvironment("OTEL_EXPORTER_OTLP_ENDPOINT", collector.Urls.Single() + path)
    .WithEnvironment("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf");

Task UntilExportedAsync(string signal, byte[] part) => Eventually.HoldsAsync(
    () => Task.FromResult(exports.Any(export => export.Signal == signal && export.Body.AsSpan().IndexOf(part) >= 0)),
    () => $"The nodes' {signal} lack {Encoding.UTF8.GetString(part)}.");

static string WebAddressOf(DistributedApplication app, string name) => StateOf(app, name).Urls.First(url => url.Name == "http").Url;

static CustomResourceSnapshot StateOf(DistributedApplication app, string name)
{
    Assert.True(app.ResourceNotifications.TryGetCurrentState(name, out ResourceEvent? state));
    return state.Snapshot;
}
