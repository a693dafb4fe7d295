using System.Diagnostics;
using ActorPhysics.Akka;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using static ActorPhysics.Testing.Workshop;

namespace ActorPhysics.Benchmarks.Features;

/// <summary>Three web services in this process, with the template's storage. Callers use the first.</summary>
internal sealed class WebCluster(string tool) : IAsyncDisposable
{
    private const int Size = 3;

    private readonly int[] _ports = LoopbackPorts.Find(3 * Size);
    private readonly List<WebApplication> _services = [];
    private readonly Dictionary<Type, IActorRef> _regions = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public DirectoryInfo Folder { get; } = Directory.CreateTempSubdirectory("features");

    public EntityClient Entities => field ??= _services[0].Services.GetRequiredService<EntityClient>();

    /// <summary>What the route does with the number in its path.</summary>
    public Func<int, Task> Route { get; set; } = _ => Task.CompletedTask;

    public async Task StartAsync()
    {
        _services.AddRange(Enumerable.Range(0, Size).Select(CreateService));
        await Task.WhenAll(_services.Select(service => service.StartAsync(CancellationToken.None)));
        await Entities.WithTimeout(TimeSpan.FromMinutes(2)).Get<Tool>("first").AskAsync(new Use());
        await StartRegionsAsync<Tool>();
        await StartRegionsAsync<Build>();
        await StartRegionsAsync<Recall>();
    }

    public Task AskRegionAsync<TEntity>(string id, object request) =>
        _regions[typeof(TEntity)].Ask<object>(new ShardingEnvelope(id, request), TimeSpan.FromMinutes(1));

    public async Task PostAsync(int number, string? key)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://127.0.0.1:{_ports[2 * Size]}/{number}");
        if (key is not null)
        {
            request.Headers.Add("Idempotency-Key", key);
        }

        using HttpResponseMessage response = await _http.SendAsync(request);
        response.EnsureSuccessStatusCode();
    }

    /// <summary>Runs the command line, and returns its output.</summary>
    public async Task<string> RunToolAsync(params string[] arguments)
    {
        string nodes = string.Join(',', _ports[Size..(2 * Size)].Select(port => $"127.0.0.1:{port}"));
        var start = new ProcessStartInfo(tool, [.. arguments, "--nodes", nodes]) { RedirectStandardOutput = true };
        start.Environment.Remove("DOTNET_ReadyToRun");
        start.Environment.Remove("DOTNET_TieredCompilation");
        using Process process = Process.Start(start)!;
        string output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return process.ExitCode == 0 ? output : throw new InvalidOperationException($"The tool has failed: {output}");
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await Task.WhenAll(_services.Select(service => service.StopAsync(CancellationToken.None)));
        await Task.WhenAll(_services.Select(service => service.DisposeAsync().AsTask()));
        Folder.Delete(recursive: true);
    }

    private WebApplication CreateService(int place)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Error);
        builder.WebHost.UseUrls($"http://127.0.0.1:{_ports[(2 * Size) + place]}");
        builder.AddActorPhysics("features", physics =>
        {
            physics.ClusterId = "features";
            physics.NodeId = place + 1;
            physics.Nodes = [.. _ports[..Size].Select(port => $"127.0.0.1:{port}")];
            physics.ClientAddress = $"127.0.0.1:{_ports[Size + place]}";
            physics.DataDirectory = Path.Combine(Folder.FullName, $"{place}");
            physics.Archive = "none";
            physics.NeedsAuthorization = false;
            physics.AddEntity<Tool>(Tool.Name).AddEntity<Part>(Part.Name).AddEntity<Recall>("recall");
            physics.AddEntity<Build>(Build.Name).AddEntity<Chore>("chore");
            physics.ConfigureEffects(
                (effects, _) => effects.AddService<Use, int>(Provider, (_, _, _) => Task.FromResult(1)));
        });
        WebApplication service = builder.Build();
        service.UseActorPhysics();
        service.MapPost("/{number}", (int number) => Route(number));
        return service;
    }

    private async Task StartRegionsAsync<TEntity>()
        where TEntity : Entity
    {
        IActorRef[] regions = await Task.WhenAll(_services
            .Select(service => service.Services.GetRequiredService<ActorSystem>())
            .Select(system => ClusterSharding.Get(system).StartAsync(
                typeof(TEntity).Name,
                system.GetActorPhysics().EntityProps<TEntity>,
                ClusterShardingSettings.Create(system),
                HashCodeMessageExtractor.Create(30, _ => null))));
        _regions[typeof(TEntity)] = regions[0];
    }
}
