using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Diagnostics;

/// <summary>Finds what stands still in one group. A standstill gets a failure class only if no absent member, link or disk explains it.</summary>
internal sealed class ProgressRules(GroupView group, Survey survey, IReadOnlyDictionary<GroupId, GroupView> groups)
{
    public IEnumerable<Suspicion> Check()
    {
        if (group.Newest.Group.Configuration is not { } configuration)
        {
            return [new Finding("Quorum lost", group.Id, "none of its replicas is running", "Wait for those that are starting, and read the nodes' logs.").IfLasting()];
        }

        LocalReplica[] members = [.. configuration.Members.Select(member => group.Find(member.Replica)).OfType<LocalReplica>()];
        Suspicion[] links = [.. BrokenLinks(members)];
        IEnumerable<Suspicion?> found = group.Leader is { } leader
            ? [Commits(leader, members), Change(leader, configuration), .. configuration.Members.Select(member => Follower(leader, member))]
            : [configuration.Quorums.IsAssigned ? WithoutPrimary(configuration) : Leaderless(configuration, members, isPartitioned: links.Length > 0)];
        return found.Append(Transaction()).Append(MachineVersions(members)).OfType<Suspicion>().Concat(links).Concat(Handoffs());
    }

    private static bool IsCut(LocalReplica one, LocalReplica other) =>
        one.Node.Evidence?.Unlinked.Contains(other.Status.Node) == true || other.Node.Evidence?.Unlinked.Contains(one.Status.Node) == true;

    private static bool WaitsForDisk(LocalReplica replica) => replica.Node.DiskShortage.Length > 0 || replica.Status.Durable < replica.Status.Appended;

    private static IEnumerable<Suspicion> BrokenLinks(LocalReplica[] members) =>
        from one in members
        from other in members
        where one.Status.Node.Value < other.Status.Node.Value && IsCut(one, other)
        select new Finding("Network partition", default, $"{one.Status.Node} and {other.Status.Node} both answer, and have no link to each other",
            "Check the network, addresses and certificates between them. Their logs say why connecting fails.").IfLasting((one.Status.Node, other.Status.Node));

    private bool Answers(NodeId node) => survey.Answers.Any(status => status.Node == node);

    /// <summary>Why a member takes no part; null if it does.</summary>
    private string? AbsenceOf(Member member) => group.Find(member.Replica) switch
    {
        null => Answers(member.Node) ? "is not hosted there" : "does not answer",
        { Status.Role: ReplicaRole.Starting } => "is starting",
        { Status.Role: ReplicaRole.Repairing } => "is repairing its log",
        { Outage: not null } => "is stopped",
        _ => null,
    };

    private Suspicion WithoutPrimary(GroupConfiguration configuration)
    {
        if (group.Assignment is { Version: > 0 } assignment && !assignment.InSync.Select(group.Find).Any(member =>
            member is { Outage: null, Status: var at } && assignment.IsEligible(at.Replica, new LogPosition(at.TailEpoch, at.Appended))))
        {
            return new Finding("No in-sync member", group.Id, $"only an in-sync member may become primary, and none runs with its data: {AssignmentText.Of(assignment, configuration)}",
                "Bring one of them back. Only if they are gone for good, use 'actorphysics recover', which may lose acknowledged writes.").IfLasting();
        }

        return new Finding("No primary", group.Id, group.Obstacle ?? "no primary is followed by its whole in-sync set",
            "Check that the config group has a leader, and the members' links and disks. A primary is then assigned by itself.").IfLasting();
    }

    private Suspicion Leaderless(GroupConfiguration configuration, LocalReplica[] members, bool isPartitioned)
    {
        QuorumSystem quorums = configuration.Quorums;
        Member[] voters = [.. configuration.Members.Where(member => member.Votes)];
        int Lacking(Func<Member, bool> isPresent)
        {
            MemberSet present = quorums.SetOf([.. voters.Where(isPresent).Select(member => member.Replica)]);
            return Math.Max(quorums.Missing(present, QuorumPhase.Election), quorums.Missing(present, QuorumPhase.Commit));
        }

        if (Lacking(member => AbsenceOf(member) is null) is > 0 and var lacking)
        {
            IEnumerable<string> absent = voters.Where(member => AbsenceOf(member) is not null).Select(member => $"{member.Replica} on {member.Node} {AbsenceOf(member)}");
            var lost = new Finding("Quorum lost", group.Id, $"the group can make no progress, because its quorum lacks {lacking} member(s): {string.Join(", ", absent)}",
                "Bring those members back. Only if they are gone for good, use 'actorphysics recover', which may lose acknowledged writes.");

            // While a group is founded or retired, some of its replicas are missing on nodes that answer.
            return Lacking(member => Answers(member.Node)) > 0 ? lost.AtOnce() : lost.IfLasting();
        }

        string roles = string.Join(", ", members.Select(replica => $"{replica.Status.Node} is {replica.Status.Role} in epoch {replica.Group.LeaderEpoch.Value}"));
        string evidence = $"enough members run, and no leader has a quorum: {roles}";
        return (isPartitioned || members.Any(WaitsForDisk)
            ? new Finding("No leader", group.Id, evidence, "Repair the members' links and disks. They then elect a leader by themselves.")
            : Finding.Of(Symptom.NoLeader, group.Id, evidence)).IfLasting();
    }

    private Suspicion? Commits(LocalReplica leader, LocalReplica[] members)
    {
        ReplicaStatus at = leader.Status;
        bool isAble = !WaitsForDisk(leader) && group.CanCommit(members.Where(member =>
            member.Outage is null && !WaitsForDisk(member) && !IsCut(leader, member) && member.Status.Appended >= at.TrimmedThrough));
        return isAble && at.Committed < at.Appended
            ? Finding.Of(Symptom.NoCommits, group.Id, $"{at.Node} leads a quorum and has appended through index {at.Appended}, and commits nothing after {at.Committed}").IfLasting(progress: at.Committed)
            : null;
    }

    private Suspicion? Follower(LocalReplica leader, Member member)
    {
        LogIndex trimmed = leader.Status.TrimmedThrough;
        string Cliff(LogIndex end) => $"the log of {member.Node} ends at index {end}, and the leader {leader.Status.Node} has trimmed through {trimmed}";

        LocalReplica? follower = group.Find(member.Replica);
        if (Answers(member.Node) && follower is null or { Status.Role: ReplicaRole.Starting })
        {
            return new Finding("Member missing", group.Id, $"{member.Replica} on {member.Node} {AbsenceOf(member)}",
                "Read that node's log. If the replica is lost, replace it with 'actorphysics members'.").IfLasting(member.Replica);
        }

        if (follower is null || IsCut(leader, follower))
        {
            // A match of zero means that this leader has not heard from the member.
            LogIndex end = follower?.Status.Appended ?? leader.Group.Replicas.FirstOrDefault(peer => peer.Replica == member.Replica)?.Durable ?? default;
            return end > LogIndex.Zero && end < trimmed
                ? new Finding("Follower over the cliff", group.Id, Cliff(end), "Bring it back. It then needs a whole snapshot, which the leader sends by itself.").IfLasting(member.Replica)
                : null;
        }

        ReplicaStatus at = follower.Status;
        if (follower.Outage is not null || WaitsForDisk(follower))
        {
            return null;
        }

        if (leader.Evidence.Reseeding.Contains(member.Replica) || (leader.Group.Evidence is null && at.Appended < trimmed))
        {
            // A snapshot is the normal start of a new member.
            return !member.Votes ? null : new Finding("Follower over the cliff", group.Id, Cliff(at.Appended),
                "The leader is sending it a snapshot: wait. If that does not end, read both logs. If it recurs, raise snapshots.every-log-bytes.").IfLasting(member.Replica);
        }

        Finding? stuck = at.Appended < trimmed ? Finding.Of(Symptom.StrandedBelowCliff, group.Id, $"{Cliff(at.Appended)} and sends it no snapshot")
            : at.Applied < leader.Status.Committed ? Finding.Of(Symptom.LeftBehind, group.Id, $"{at.Node} stays at applied index {at.Applied}, and the leader has committed through {leader.Status.Committed}")
            : !follower.KnowsLeader ? Finding.Of(Symptom.LeftBehind, group.Id, $"{at.Node} does not hear the leader {leader.Status.Node}")
            : null;
        return stuck?.IfLasting(member.Replica, (at.Appended, at.Applied));
    }

    private Suspicion? Change(LocalReplica leader, GroupConfiguration configuration)
    {
        if (configuration.Target is not { } target || leader.Evidence.Reseeding.Any(member => group.Find(member) is not null))
        {
            return null;
        }

        LogIndex slowest = target.Members.Where(member => configuration.Find(member.Replica) is { Votes: false })
            .Select(member => group.Find(member.Replica)?.Status.Appended ?? default).DefaultIfEmpty().Min();
        return new Finding("Membership change stuck", group.Id, $"the change to {string.Join(", ", target.Members.Select(member => member.Node))} stays in the stage {configuration.Stage}",
            "Bring the new members up, or take the change back with 'actorphysics members'.").IfLasting(progress: (configuration.Epoch, slowest), windows: 2);
    }

    private Suspicion? Transaction() => group.Newest.Group.Transactions.Where(each => each.State == PartState.Prepared).MinBy(each => each.Time.UnixMilliseconds) is { } oldest
        ? new Finding("Transaction stuck", group.Id, $"transaction {oldest.Id} stays prepared and holds its keys",
            "Nodes finish it after transactions.in-doubt-after, once all its groups have a quorum. 'actorphysics transactions --in-doubt' lists it.").IfLasting(progress: oldest.Id, windows: 2)
        : null;

    private IEnumerable<Suspicion> Handoffs() => group.Newest.Evidence.Handoffs.Select(handoff =>
    {
        long received = groups.GetValueOrDefault(handoff.Taker)?.Newest.Group.Ownership?.Incoming?.ReceivedBytes ?? 0;
        return new Finding("Handoff stuck", handoff.Giver, $"the handoff of keys to group {handoff.Taker.Value} stays in the stage {handoff.Stage}, with {received} bytes in transit received",
            "It resumes once both groups and the config group have a quorum and run one machine version. Read the log of the config group's leader.")
            .IfLasting(progress: (handoff, received), windows: 3);
    });

    private Suspicion? MachineVersions(LocalReplica[] members)
    {
        IGrouping<int, NodeId>[] versions = [.. members.GroupBy(member => member.Group.SupportedMachineVersion, member => member.Status.Node).Where(version => version.Key > 0)];
        return versions.Length > 1
            ? NodeDiagnoses.MixedVersions(
                group.Id, versions.Select(
                    version => $"machine version {version.Key} runs on {string.Join(", ", version)}")) : null;
    }
}
