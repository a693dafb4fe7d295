using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorPhysics.Akka.Nodes;

/// <summary>Reads what the actor system adds to its node's status.</summary>
internal sealed record HostFindings(
    Func<string> ClusterSplit, Func<string?> Problem, Func<bool> HasToldMessages,
    global::ActorPhysics.Nodes.Deployment Deployment);

/// <summary>A node's <see cref="Health"/> for Microsoft's health checks, which report an exception as unhealthy.</summary>
internal static class NodeHealthChecks
{
    // One silent node must not outlast the probe.
    private static readonly TimeSpan SurveyTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Passes without a quorum and during recovery: a restart would help with neither.</summary>
    public static async Task<HealthCheckResult> LiveAsync(PhysicsNode node, CancellationToken cancellation)
    {
        string? restartReason = node.Started.IsCompleted
            ? await ((IMonitoredNode)node).GetRestartReasonAsync().WaitAsync(cancellation).ConfigureAwait(false)
            : null;
        return (node.StorageFailure ?? restartReason) is { } failure ? HealthCheckResult.Unhealthy(failure) : HealthCheckResult.Healthy();
    }

    public static async Task<HealthCheckResult> ReadyAsync(PhysicsNode node, CancellationToken cancellation)
    {
        if (!node.Started.IsCompleted)
        {
            return HealthCheckResult.Unhealthy("the node is starting");
        }

        Health health = await HealthAsync(node, cancellation).ConfigureAwait(false);
        return health.Level switch
        {
            HealthLevel.Healthy => HealthCheckResult.Healthy(),
            HealthLevel.Degraded => HealthCheckResult.Degraded(health.ToString()),
            _ => HealthCheckResult.Unhealthy(health.ToString()),
        };
    }

    public static async Task<Health> HealthAsync(PhysicsNode node, CancellationToken cancellation)
    {
        NodeStatus status = await node.GetStatusAsync().WaitAsync(cancellation).ConfigureAwait(false);
        if (LocalReplica.AllOf(status).Any())
        {
            return Health.OfNode(status);
        }

        NodeStatus[] answers = [.. (await node.Client.SurveyAsync(SurveyTimeout, cancellation).ConfigureAwait(false)).Select(report => report.Status).OfType<NodeStatus>()];
        return Health.OfUser(status, answers, node.Settings.Groups.Select(group => group.Id));
    }
}
