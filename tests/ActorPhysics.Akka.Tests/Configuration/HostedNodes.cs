using System.Collections.Concurrent;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Akka.Tests.Configuration;

/// <summary>Generic hosts with an actor system each, and a database for each node id.</summary>
internal sealed class HostedNodes : IAsyncDisposable
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-hosted-").FullName;
    private readonly ConcurrentBag<IHost> _hosts = [];

    public string[] Addresses { get; } = [.. LoopbackPorts.Find(4).Select(port => $"127.0.0.1:{port}")];

    /// <summary>Adds services to each host that starts later.</summary>
    public Action<IServiceCollection>? AddServices { get; set; }

    public static ActorSystem SystemOf(IHost host) => host.Services.GetRequiredService<ActorSystem>();

    public static Task<Total> AskAsync<TMachine>(IHost host, object message) => host.Services.GetRequiredService<IRequiredActor<TMachine>>().ActorRef.Ask<Total>(message, Patience);

    public static async Task<HealthStatus> HealthAsync(IHost host, string tag) =>
        Assert.Single((await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(check => check.Name == $"actorphysics.{tag}" && check.Tags.Contains(tag))).Entries).Value.Status;

    public static Task UntilAsync(Func<Task<bool>> condition) => Eventually.HoldsAsync(condition);

    public static Task UntilAsync(Func<bool> condition) => UntilAsync(() => Task.FromResult(condition()));

    public string DatabaseOf(long? node) => Quoted.DataSource($"{_folder}/ü {node}.db");

    public Task<IHost> StartAsync(ActorPhysicsOptions options, string hocon = "")
    {
        options.ConnectionString = DatabaseOf(options.NodeId);
        return StartAsync(akka => akka.WithActorPhysics(options), hocon);
    }

    public async Task<IHost> StartAsync(Action<AkkaConfigurationBuilder> configure, string hocon = "")
    {
        HostApplicationBuilder builder =
            Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = Environments.Development });
        builder.Services.AddSingleton(new Add(100)).AddHealthChecks();
        AddServices?.Invoke(builder.Services);
        builder.Services.AddAkka("hosted", akka => configure(akka
            .AddHocon($"akka {{ loglevel = WARNING, cluster.seed-node-timeout = 1 s, coordinated-shutdown.run-by-actor-system-terminate = off }}\n{hocon}", HoconAddMode.Prepend)));
        IHost host = builder.Build();
        await host.StartAsync();
        _hosts.Add(host);
        return host;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(host => SystemOf(host).Terminate()));
        foreach (IHost host in _hosts)
        {
            host.Dispose();
        }

        SqliteConnection.ClearAllPools();
        Directory.Delete(_folder, recursive: true);
    }
}
