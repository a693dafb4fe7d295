using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorPhysics.Akka.Nodes;

/// <summary>A node's <see cref="Health"/> for Microsoft's health checks, which report an exception as unhealthy.</summary>
internal static class NodeHealthChecks
{
    /// <summary>Passes without a quorum and during recovery: a restart would help with neither.</summary>
    public static async Task<HealthCheckResult> LiveAsync(PhysicsNode node, CancellationToken cancellation)
    {
        if (node.Started.IsCompleted)
        {
            await node.GetStatusAsync().WaitAsync(cancellation).ConfigureAwait(false);
        }

        return node.StorageFailure is { } failure ? HealthCheckResult.Unhealthy(failure) : HealthCheckResult.Healthy();
    }

    public static async Task<HealthCheckResult> ReadyAsync(PhysicsNode node, CancellationToken cancellation)
    {
        if (!node.Started.IsCompleted)
        {
            return HealthCheckResult.Unhealthy("the node is starting");
        }

        if (node.SingleNode?.Conflict is { } conflict)
        {
            return HealthCheckResult.Unhealthy(conflict);
        }

        NodeStatus status = await node.GetStatusAsync().WaitAsync(cancellation).ConfigureAwait(false);
        Health health = status.Groups.Any(group => group.Replicas.Any(replica => replica is { IsLocal: true, Role: not ReplicaRole.Retired }))
            ? Health.OfNode(status)
            : Health.OfCluster(
                [.. (await node.Client.StatusAsync(cancellation: cancellation).ConfigureAwait(false)).Select(report => report.Status).OfType<NodeStatus>()],
                node.Settings.Groups.Select(group => group.Id));
        return health.Level switch
        {
            HealthLevel.Healthy => HealthCheckResult.Healthy(),
            HealthLevel.Degraded => HealthCheckResult.Degraded(health.ToString()),

            _ when health.Problems.All(LeavesReady) => HealthCheckResult.Degraded(health.ToString()),
            _ => HealthCheckResult.Unhealthy(health.ToString()),
        };
    }

    /// <summary>Full disks, and groups below min-in-sync, still serve reads. A poisoned group would take every node out of service.</summary>
    private static bool LeavesReady(HealthProblem problem) =>
        problem.Level != HealthLevel.Unhealthy || problem.Kind is ProblemKind.NoRoomOnQuorum or ProblemKind.BelowMinInSync or ProblemKind.PoisonedGroup;
}
