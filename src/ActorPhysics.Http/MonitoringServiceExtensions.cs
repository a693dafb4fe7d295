using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Http;
using ActorPhysics.Wire.Requests;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Runs a <see cref="MonitoringEndpoint"/> with an application.</summary>
public static class MonitoringServiceExtensions
{
    /// <summary>
    /// Serves metrics, probes and the dashboard at the <c>http.address</c> of the node of <c>AddActorPhysics</c> or <c>WithActorPhysics</c>, once the application
    /// has started. Without that setting it opens no port.
    /// </summary>
    /// <remarks>With <c>ACTORPHYSICS_TELEMETRY=true</c>, the application's own OpenTelemetry gets our traces and metrics too.</remarks>
    public static IServiceCollection AddActorPhysicsMonitoring(this IServiceCollection services) => services
        .AddHostedService(provider => new EndpointService(provider))
        .ConfigureOpenTelemetryTracerProvider((provider, traces) => traces.AddSource(ExportedNames(provider)))
        .ConfigureOpenTelemetryMeterProvider((provider, metrics) => metrics.AddMeter(ExportedNames(provider)));

    /// <summary>Spans hold the ids of entities, and each shard adds series, so neither leaves the process unasked.</summary>
    private static string[] ExportedNames(IServiceProvider services) =>
        services.GetService<IConfiguration>()?.GetValue<bool?>("ACTORPHYSICS_TELEMETRY") == true ? [Telemetry.Name] : [];

    private sealed class EndpointService(IServiceProvider services) : IHostedLifecycleService
    {
        private MonitoringEndpoint? _endpoint;

        public async Task StartedAsync(CancellationToken cancellationToken)
        {
            IMonitoredNode node = DashboardEndpointExtensions.NodeOf(services)
                ?? throw new InvalidOperationException("AddActorPhysicsMonitoring needs a node in this application: call WithActorPhysics or AddActorPhysics.");
            _endpoint = await MonitoringEndpoint.StartAsync(node.Options, services.GetRequiredService<ILoggerFactory>(), cancellationToken).ConfigureAwait(false);
            _endpoint?.Watch(node);
        }

        public Task StoppingAsync(CancellationToken cancellationToken) => Interlocked.Exchange(ref _endpoint, null)?.DisposeAsync().AsTask() ?? Task.CompletedTask;

        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
