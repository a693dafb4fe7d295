using ActorPhysics.Akka.Configuration;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace ActorPhysics.AspNetCore;

/// <summary>Marks the failures of Kestrel's start, which has no type of exception for a wrong address or a missing certificate.</summary>
internal sealed class WatchedKestrel(IServer kestrel) : IServer
{
    public IFeatureCollection Features => kestrel.Features;

    /// <summary>Any other server stays as it is, because tests cast theirs to its type.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.LastOrDefault(each => each.ServiceType == typeof(IServer) && !each.IsKeyedService) is { ImplementationType: { } type } server
            && type.Assembly == typeof(KestrelServer).Assembly)
        {
            services.Remove(server);
            services.TryAddSingleton(type);
            services.AddSingleton<IServer>(provider => new WatchedKestrel((IServer)provider.GetRequiredService(type)));
        }
    }

    public async Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
        where TContext : notnull
    {
        try
        {
            await kestrel.StartAsync(application, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is not OperationCanceledException)
        {
            StartRefusals.MarkAsOfWebServer(fault);
            throw;
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => kestrel.StopAsync(cancellationToken);

    public void Dispose() => kestrel.Dispose();
}
