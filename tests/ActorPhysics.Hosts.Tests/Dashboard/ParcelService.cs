using ActorPhysics.Akka;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Dashboard;

/// <summary>A service as the template starts it, with a monitoring endpoint and a consumer that fails until it is mended.</summary>
internal sealed class ParcelService : IAsyncDisposable
{
    /// <summary>A request with a header of this name meets the policy of this name.</summary>
    public const string Support = "Support";

    public const string Token = "the-token-of-the-tests";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-parcels-");
    private readonly int _port = LoopbackPorts.Find(1)[0];
    private volatile bool _isConsumerMended;

    public ParcelService(Action<ActorPhysicsOptions>? configure = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddAuthorizationBuilder().AddPolicy(
            Support, policy => policy.RequireAssertion(asked => ((HttpContext)asked.Resource!).Request.Headers.ContainsKey(Support)));
        builder.Services.AddEventConsumer<Labelled>(
            "parcel", "printer", (_, _, _) => _isConsumerMended ? Task.CompletedTask : throw new IOException("paper jam"));
        builder.AddActorPhysics("parcels", physics =>
        {
            physics.ConnectionString = $"Data Source={Path.Combine(_folder.FullName, "node.db")}";
            physics.Archive = Path.Combine(_folder.FullName, "archive");
            physics.HttpAddress = $"127.0.0.1:{_port}";
            physics.DashboardToken = Token;
            physics.AddEntity<Parcel>("parcel").ConfigureEffects((effects, _) => Parcel.AddCarriers(effects));
            configure?.Invoke(physics);
        });
        App = builder.Build();
        App.Urls.Add("http://127.0.0.1:0");
        App.UseActorPhysics();
    }

    public WebApplication App { get; }

    public string Url => App.Urls.Single();

    public string MonitoringUrl => $"http://127.0.0.1:{_port}";

    public EntityClient Entities => App.Services.GetRequiredService<EntityClient>().WithTimeout(CommandLine.Patience);

    public void MendConsumer() => _isConsumerMended = true;

    public async ValueTask DisposeAsync()
    {
        await App.StopAsync(CancellationToken.None);
        await App.DisposeAsync();
        _folder.Delete(recursive: true);
    }
}
