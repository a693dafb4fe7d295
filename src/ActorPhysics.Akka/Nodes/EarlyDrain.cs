using ActorPhysics.Hosting.Monitoring;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// Lets running calls end before the host stops any service, because their functions may need those. Akka.Hosting
/// stops the actor system only after the services that were registered later.
/// </summary>
internal sealed class EarlyDrain(IHostApplicationLifetime application) : IHostedLifecycleService
{
    /// <summary>
    /// Akka.Hosting's callback runs too late to add this service. Without it, the only earlier step that a host waits
    /// for is a callback of its lifetime, which has to block.
    /// </summary>
    public static void Ensure(IHostApplicationLifetime application, IServiceProvider services, PhysicsNode node)
    {
        if (services.GetService<EarlyDrain>() is null)
        {
            application.ApplicationStopping.Register(() => node.Stop.DrainAsync().GetAwaiter().GetResult());
        }
    }

    public Task StoppingAsync(CancellationToken cancellationToken) =>
        MonitoredNodes.ByApplication.TryGetValue(application, out IMonitoredNode? node) && node is PhysicsNode physics
            ? physics.Stop.DrainAsync()
            : Task.CompletedTask;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
