using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Akka.Testing.Tests;

/// <summary>A web application with a node in memory, on a fake clock.</summary>
internal sealed class WebService(WebApplication app) : IAsyncDisposable
{
    public IServiceProvider Services => app.Services;

    public FakeTimeProvider Time => (FakeTimeProvider)Services.GetRequiredService<TimeProvider>();

    public EntityClient Entities => Services.GetRequiredService<EntityClient>().WithTimeout(Eventually.Patience);

    public HttpClient Http => field ??= app.GetTestClient();

    public static async Task<WebService> StartAsync(
        Action<ActorPhysicsOptions> physics, Action<WebApplication>? map = null,
        Action<IServiceCollection>? services = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.WebHost.UseTestServer();
        builder.Logging.ClearProviders();
        builder.AddActorPhysics("shop", physics).Services.UseActorPhysicsInMemory(new FakeTimeProvider());
        services?.Invoke(builder.Services);
        WebApplication app = builder.Build();
        map?.Invoke(app);
        await app.StartAsync(CancellationToken.None);
        return new WebService(app);
    }

    public async ValueTask DisposeAsync()
    {
        await app.StopAsync(CancellationToken.None);
        await app.DisposeAsync();
    }
}
