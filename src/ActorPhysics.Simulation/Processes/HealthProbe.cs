using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Processes;

/// <summary>
/// Compares what a node says of itself with what is true. It is not healthy while one of its replicas stands for election, or its disk is full. With a full
/// disk its groups have reached a quota, which is what makes their leaders refuse growth.
/// </summary>
internal sealed class HealthProbe(SimulatedNode node)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    // A node measures its disk at least once a second.
    private static readonly TimeSpan NoticeTime = TimeSpan.FromMilliseconds(1_100);

    // The bound on skew, less the error of a measurement.
    private static readonly TimeSpan ToleratedSkew = TimeSpan.FromSeconds(4);

    private WorldTime _fullSince = WorldTime.Never;
    private WorldTime _next;

    /// <summary>What the shipped health check holds against one of the nodes; null if nothing.</summary>
    public static string? ProblemOf(IEnumerable<SimulatedNode> nodes) => nodes
        .Select(node => node.Process is not { } process ? $"{node.Node} is down"
            : Health.OfNode(process.Core.Status.Read()) is var health && !IsFine(health, node) ? $"{node.Node} is {health}"
            : null)
        .FirstOrDefault(problem => problem is not null);

    /// <summary>The healing corrects no clock, so a node may rightly go on reporting one.</summary>
    private static bool IsFine(Health health, SimulatedNode node) => health.Problems.All(problem => problem.Kind switch
    {
        ProblemKind.Backlog => true,
        ProblemKind.WrongClock => node.Cluster.Nodes.Any(other => (other.Clock.WallOffset - node.Clock.WallOffset).Duration() > ToleratedSkew),
        _ => false,
    });

    /// <param name="pausedUntil">A paused node measures nothing.</param>
    public void TurnEnded(WorldTime pausedUntil)
    {
        WorldTime now = node.Cluster.Events.Now;
        _fullSince = !node.Condition.IsFull ? WorldTime.Never : WorldTime.Max(_fullSince == WorldTime.Never ? now : _fullSince, pausedUntil);

        // A look at the clock would use up a stall that is meant for the node.
        if (now < _next || node.Clock.StallAtNextLook > TimeSpan.Zero)
        {
            return;
        }

        bool isFull = _fullSince < now && now - _fullSince > NoticeTime;
        foreach (SimulatedReplica replica in node.Replicas)
        {
            if (replica.Actor is { IsStopped: false } && (isFull || replica.Subject.Role is LineRole.PreCandidate or LineRole.Candidate))
            {
                _next = now + Interval;
                Judge(replica, isFull);
            }
        }
    }

    private void Judge(SimulatedReplica replica, bool isFull)
    {
        NodeStatus status = node.Process!.Core.Status.Read(replica.Stream.Group);
        if (Health.OfNode(status).IsSound)
        {
            Report(replica, $"{node.Node} says that it is healthy, and {(isFull ? "its disk is full" : $"{replica.Subject.Id} is {replica.Subject.Role}")}");
        }

        // The config group is exempt from quotas.
        if (isFull && status.ConfigGroup != replica.Stream.Group && status.Groups.All(group => group.QuotaReached.Length == 0))
        {
            Report(replica, $"the disk of {node.Node} has been full since {_fullSince}, and {replica.Subject.Id} would still admit growth");
        }
    }

    private static void Report(SimulatedReplica replica, string detail) => replica.Group.Observatory.Report(Symptom.NoCommits, InvariantNames.Liveness, detail);
}
