using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorPhysics.Aspire;

/// <summary>A missing node does not degrade the cluster, because <c>WaitFor</c> would then hold up a front end that could be served.</summary>
internal sealed class MajorityHealthCheck(IReadOnlyList<ProjectResource> nodes, ResourceNotificationService states) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        int ready = nodes.Count(IsReady);
        HealthStatus status = ready > nodes.Count / 2 ? HealthStatus.Healthy : HealthStatus.Unhealthy;
        return Task.FromResult(new HealthCheckResult(status, $"{ready} of {nodes.Count} nodes are ready."));
    }

    private bool IsReady(ProjectResource node) =>
        states.TryGetCurrentState(node.Name, out ResourceEvent? state) && state.Snapshot.HealthStatus == HealthStatus.Healthy;
}
