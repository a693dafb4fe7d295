using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Fitness;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Diagnostics;

/// <summary>Everyday trouble of nodes: the problems of <see cref="Health"/> with advice, and what only the evidence shows.</summary>
internal static class NodeDiagnoses
{
    private const string SeePartialFailures = "See docs/operations/partial-failures.md.";
    private const string DiskAdvice = "Check the disk or database and what else uses it, reduce the write load, or move the replicas away with 'actorphysics drain'.";

    public static IEnumerable<Suspicion> Check(Survey survey, TimeSpan certificateWarning) =>
    [
        // The rules for causal spaces say more about their replicas.
        .. Health.OfCluster([.. survey.Answers.Select(status => status with { Leaderless = [] })], survey.ExpectedGroups).Problems
            .Select(problem => Explain(problem, survey)).OfType<Suspicion>(),
        .. survey.Answers.SelectMany(status => Disk(status).Concat(Certificate(status, certificateWarning))),
        .. Versions(survey.Answers),
    ];

    private static Suspicion? Explain(HealthProblem problem, Survey survey)
    {
        Finding As(string title, string advice) => new(title, problem.Group, problem.Description, advice);

        return problem.Kind switch
        {
            ProblemKind.SilentNode => As("Node down or unreachable", IsLinked(problem.Node, survey)
                ? "Other nodes still count it as connected. It has just died, hangs, or cannot be reached from here: check its process and its address for clients."
                : "Start it again, or check its log and network. If it is gone for good, add a node and run 'actorphysics nodes remove' (without a config group, 'actorphysics members'); "
                    + "in a Byzantine group, 'actorphysics keys replace'.").AtOnce(),
            ProblemKind.SilentGroup => As("Quorum lost", "Start the group's nodes. If all their data is gone, restore a backup.").IfLasting(),
            ProblemKind.Starting => As("Node starting", "Wait for its recovery. If the count stands still, read its log.").IfLasting(problem.Node),
            ProblemKind.Stopped when HasStoppedFounding(problem.Node, survey) => null,
            ProblemKind.Stopped when problem.Description.Contains(MissingSnapshotException.Symptom, StringComparison.Ordinal) => As(
                "Replica stopped",
                "Put the node's snapshots back; no restart is needed. If they are lost, see the incidents in docs/operations/README.md.").AtOnce(),
            ProblemKind.Stopped => As("Replica stopped", "Remove the cause that it names, then restart the node. See docs/operations/halted-replicas.md.").AtOnce(),
            ProblemKind.Repairing => As("Damaged log", "The replica fetches what it lost from the leader, and does not vote until then. Check its disk.").IfLasting(problem.Node),
            ProblemKind.FullDisk => As("Disk full", "Free space or enlarge the volume; the node resumes by itself. Never delete files of its journal.").AtOnce(),
            ProblemKind.Quota => As("Quota reached", "Delete data, split the shard or raise the quota. See docs/operations/capacity.md.").AtOnce(),
            ProblemKind.Warning => As("Mistake in the application", "Do what it says, and deploy. See docs/operations/diagnosis.md.").AtOnce(),
            ProblemKind.Backlog => As("Owed work waits", "'actorphysics outbox' shows each queue. See docs/operations/effects.md.").AtOnce(),
            ProblemKind.ClusterSplit =>
                As("Two Akka clusters", "Stop all members of the smaller one, then start them again. See docs/hosts/akka-cluster.md.").AtOnce(),
            ProblemKind.FoundedTwice => As("Founded twice", "Copy the storage of all nodes, then do what it says. A restart does not help.").AtOnce(),
            ProblemKind.WrongClock => As("Wrong clock", "Correct the clock; no restart is needed. See docs/operations/clocks.md.").AtOnce(),
            ProblemKind.SlowNode => As("Node slow", $"Remove the cause; no restart is needed. {SeePartialFailures}").AtOnce(),
            ProblemKind.StalledNode => As("Node stalled", $"Check its disk or database, and stop no other node. {SeePartialFailures}").AtOnce(),
            ProblemKind.Archive =>
                As("Continuous backup", "Do what it says; writes go on meanwhile. See docs/operations/continuous-backup.md.").AtOnce(),
            ProblemKind.SetAside => As(
                "Work set aside",
                "Deploy a mended build, or remove the cause and run 'actorphysics entities retry'. See docs/operations/crashes.md.").AtOnce(),
            ProblemKind.StalledConsumer => As(
                "Consumer stalled",
                "Remove the cause, or skip the event with 'actorphysics entities skip-event'. See docs/operations/consumers.md.").AtOnce(),
            ProblemKind.Entities =>
                As("Entities", "Mend the code or the data that it names.").AtOnce(),
            ProblemKind.NotServing => As("Not serving", "Read the node's log. A new space waits until enough nodes run a build that has it.").IfLasting(problem.Node),
            ProblemKind.OutOfSync => As("Backup out of sync", "Bring it back; it rejoins when it has caught up. Until then, stop no in-sync member.").IfLasting(),
            ProblemKind.BelowMinInSync => As("Below min-in-sync", "Bring the other members back, or replace them with 'actorphysics members'. Commands commit again when they have enough copies.").AtOnce(),

            // The rules for groups say more about the others.
            _ => null,
        };
    }

    private static bool HasStoppedFounding(NodeId node, Survey survey) =>
        survey.Answers.Any(status => status.Node == node && status.Foundings.Any(founding => founding.IsStopped));

    private static bool IsLinked(NodeId node, Survey survey) =>
        survey.Answers.Any(status => status.Evidence?.Unlinked.Contains(node) == false && status.Nodes.Any(known => known.Node == node));

    /// <summary>For disks that are all slow alike, and for nodes that do not judge their fitness.</summary>
    private static IEnumerable<Suspicion> Disk(NodeStatus status)
    {
        if (status.DiskShortage.Length > 0 || status.Problems.Any(problem => problem.Unfitness != FitnessLevel.Fit))
        {
            yield break;
        }

        if (status.Evidence is { SlowWrite: var slow } && slow > TimeSpan.Zero)
        {
            string evidence = $"the recent journal writes of {status.Node} took {slow.TotalMilliseconds:0} ms or more";
            yield return new Finding("Slow disk", default, evidence, DiskAdvice).IfLasting(status.Node);
        }

        foreach (LocalReplica replica in LocalReplica.AllOf(status).Where(replica => replica.Outage is null && replica.Status.Durable < replica.Status.Appended))
        {
            string evidence = $"{status.Node} has appended through index {replica.Status.Appended}, and its journal stays at {replica.Status.Durable}";
            yield return new Finding("Slow disk", replica.Group.Group, evidence, DiskAdvice).IfLasting(status.Node, replica.Status.Durable);
        }
    }

    private static IEnumerable<Suspicion> Certificate(NodeStatus status, TimeSpan warning)
    {
        if (status.Evidence?.Certificate is var (subject, left) && left < warning)
        {
            string when = left < TimeSpan.Zero ? "has expired" : $"expires in {left.Days} d {left.Hours} h {left.Minutes} min";
            yield return new Finding("Certificate expiring", default, $"the certificate '{subject}' on {status.Node} {when}", "Replace the files of transport.tls. The node reloads them without a restart.").AtOnce();
        }
    }

    private static IEnumerable<Suspicion> Versions(IReadOnlyCollection<NodeStatus> answers)
    {
        string[] builds =
        [
            .. answers.OrderBy(status => status.Node).GroupBy(status => status.Software + (status.Evidence is null ? " (an older build)" : ""), status => status.Node)
                .Select(build => $"{build.Key} runs on {string.Join(", ", build)}"),
        ];
        return builds.Length > 1 ? [MixedVersions(default, builds)] : [];
    }

    public static Suspicion MixedVersions(GroupId group, IEnumerable<string> versions) =>
        new Finding("Mixed versions", group, string.Join("; ", versions), "Finish the upgrade, one node at a time. See docs/operations/upgrades.md.").AtOnce();
}
