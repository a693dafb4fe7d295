using ActorPhysics.Akka;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Hosts.Tests.Entities;

/// <summary>An application with <see cref="Wallet"/> on one node, whose parts come from dependency injection. It is not started yet.</summary>
internal sealed class OneNodeService : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-service-");

    /// <param name="host">"standalone", "akka" or "memory".</param>
    public OneNodeService(
        string host,
        Action<EffectDeliverers, IServiceProvider> effects,
        Action<IServiceCollection>? add = null,
        Action<ActorPhysicsOptions>? more = null)
    {
        HostApplicationBuilder builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(settings: null);
        add?.Invoke(builder.Services);
        if (host == "standalone")
        {
            builder.Services.AddStandaloneActorPhysics(StandaloneOptions(), machines => machines.AddEntity<Wallet>("wallet")).AddSingleton(services =>
            {
                var deliverers = new EffectDeliverers();
                effects(deliverers, services);
                return deliverers.AddRegistered(services);
            });
        }
        else
        {
            builder.Configuration["Physics:ConnectionString"] = Quoted.DataSource(Path.Combine(_folder.FullName, "node.db"));
            builder.AddActorPhysics("service", physics =>
            {
                physics.ConfigureEffects(effects).AddEntity<Wallet>("wallet");
                more?.Invoke(physics);
            });
        }

        if (host == "memory")
        {
            builder.Services.UseActorPhysicsInMemory().AllowRealSystems("card", "raw");
        }

        App = builder.Build();
    }

    public IHost App { get; }

    public EntityClient Entities => App.Services.GetRequiredService<EntityClient>().WithTimeout(Eventually.Patience);

    public async ValueTask DisposeAsync()
    {
        await App.StopAsync();
        await ((IAsyncDisposable)App).DisposeAsync();
        _folder.Delete(recursive: true);
    }

    private NodeOptions StandaloneOptions() => NodeOptions.FromText($$"""
        actorphysics {
          cluster.nodes = [ { id = 1, name = only, address = "127.0.0.1:{{LoopbackPorts.Find(1)[0]}}" } ]
          node.data-dir = {{System.Text.Json.JsonSerializer.Serialize(Path.Combine(_folder.FullName, "data"))}}
          journal { segment-bytes = 4 MiB, disk-reserve-bytes = 1 MiB }
          groups = [ { id = 1000, name = config, machine = config, members = [1] } ]
          config.group = 1000
        }
        """);
}
