using ActorPhysics.Akka.Leases;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorPhysics.Akka.Plugins;

/// <summary>
/// Reports a journal or lease that cannot write. The application has not asked for this check, and a liveness probe without a filter runs it too. So it is at worst
/// degraded, which such a probe passes, and it opens no connection, which would create a space.
/// </summary>
internal sealed class ConnectionHealthCheck : IAkkaHealthCheck
{
    public const string Name = "actorphysics.plugin-connections";

    // A probe of Kubernetes waits one second by default.
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(850);
    private static readonly TimeSpan ReadPatience = TimeSpan.FromMilliseconds(750);

    /// <summary>A second call replaces the first.</summary>
    public static AkkaConfigurationBuilder AddTo(AkkaConfigurationBuilder builder) =>
        builder.WithHealthCheck(Name, new ConnectionHealthCheck(), HealthStatus.Degraded, tags: ["persistence"]);

    public async Task<HealthCheckResult> CheckHealthAsync(AkkaHealthCheckContext context, CancellationToken cancellationToken = default)
    {
        try
        {
            IEnumerable<ClusterProbe> probes = ActorPhysicsPersistence.Get(context.ActorSystem).InUse.Select(journal => journal.Probe)
                .Concat(RemoteLeaseGroup.InUse(context.ActorSystem).Select(leases => leases.Probe));
            PersistenceHealthCheckResult[] results = await Task.WhenAll(probes.Select(probe => probe.CheckAsync(ReadPatience, cancellationToken)))
                .WaitAsync(Patience, cancellationToken).ConfigureAwait(false);
            return Array.FindAll(results, result => result.Status != PersistenceHealthStatus.Healthy) is [var first, ..]
                ? HealthCheckResult.Degraded(first.Description, first.Exception)
                : HealthCheckResult.Healthy();
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            return HealthCheckResult.Degraded(failure is TimeoutException ? $"A plugin's cluster did not answer within {Patience.TotalMilliseconds} ms." : failure.Message, failure);
        }
    }
}
