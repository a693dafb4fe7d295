using Akka.Hosting;
using Akka.Persistence;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorPhysics.Akka.Plugins;

/// <summary>
/// Reports a journal that cannot write. The application has not asked for this check, and a liveness probe without a filter runs it too. So it is at worst
/// degraded, which such a probe passes, and it opens no connection, which would create a space.
/// </summary>
internal sealed class ConnectionHealthCheck : IAkkaHealthCheck
{
    public const string Name = "actorphysics.plugin-connections";

    // A probe of Kubernetes waits one second by default.
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(750);

    public async Task<HealthCheckResult> CheckHealthAsync(AkkaHealthCheckContext context, CancellationToken cancellationToken = default)
    {
        try
        {
            PersistenceHealthCheckResult[] results = await Task.WhenAll(ActorPhysicsPersistence.Get(context.ActorSystem).InUse.Select(each => each.CheckHealthAsync(cancellationToken)))
                .WaitAsync(Patience, cancellationToken).ConfigureAwait(false);
            return Array.FindAll(results, result => result.Status != PersistenceHealthStatus.Healthy) is [var first, ..]
                ? HealthCheckResult.Degraded(first.Description, first.Exception)
                : HealthCheckResult.Healthy();
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            return HealthCheckResult.Degraded(failure is TimeoutException ? $"A journal's cluster did not answer within {Patience.TotalMilliseconds} ms." : failure.Message, failure);
        }
    }
}
