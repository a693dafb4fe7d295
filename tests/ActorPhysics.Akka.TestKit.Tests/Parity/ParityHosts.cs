using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Akka.Testing.Tests.Parity;

/// <summary>One service twice: on a node with the template's defaults, and in memory.</summary>
public sealed class ParityHosts : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory();

    public ParityHosts()
    {
        Node = Build(_ => { });
        InMemory = Build(services => services.UseActorPhysicsInMemory(new FakeTimeProvider()));
    }

    public WebApplication Node { get; }

    public WebApplication InMemory { get; }

    public static EntityClient EntitiesOf(WebApplication app) => app.Services.GetRequiredService<EntityClient>().WithTimeout(Eventually.Patience);

    public Task InitializeAsync() => Task.WhenAll(Node.StartAsync(CancellationToken.None), InMemory.StartAsync(CancellationToken.None));

    public async Task DisposeAsync()
    {
        await Task.WhenAll(Node.StopAsync(CancellationToken.None), InMemory.StopAsync(CancellationToken.None));
        await Node.DisposeAsync();
        await InMemory.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    private WebApplication Build(Action<IServiceCollection> test)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.WebHost.UseTestServer();
        builder.Logging.ClearProviders();
        builder.Configuration["Physics:ConnectionString"] = Quoted.DataSource(Path.Combine(_folder.FullName, "node.db"));
        builder.AddActorPhysics("parity", physics => physics.AddEntity<Probe>("probe"));
        test(builder.Services.AddSingleton(builder.Services));
        WebApplication app = builder.Build().UseActorPhysics();
        app.MapGet("/year", (TimeProvider time) => time.GetUtcNow().Year);
        return app;
    }
}
