using ActorPhysics.Akka;
using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace ActorPhysics.AspNetCore;

/// <summary>
/// Gives the host as much time for its stop as the node can take, unless the application has chosen a timeout. The
/// wait for running calls would otherwise use up the time of requests and of other services.
/// </summary>
internal sealed class StopTimeout(IOptions<HostOptions> host, IServiceProvider services) : IHostedService
{
    /// <summary>
    /// The node's settings are not known any sooner, and the host reads its timeout only when it stops.
    /// </summary>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        TimeSpan needed = services.GetRequiredService<ActorSystem>().GetActorPhysics().StopLimit;
        if (host.Value.ShutdownTimeout == new HostOptions().ShutdownTimeout && needed > host.Value.ShutdownTimeout)
        {
            host.Value.ShutdownTimeout = needed;
        }

        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
