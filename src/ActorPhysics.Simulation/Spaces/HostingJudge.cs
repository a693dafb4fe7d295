using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Spaces.Control;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>
/// A node keeps a voter, also over a restart, until its group removes it or is over. A leader with a full disk commits unseen, so a decision that is in
/// somebody's log counts as made.
/// </summary>
internal static class HostingJudge
{
    /// <summary>Judges a replica that its node has stopped, or has not started again.</summary>
    public static void JudgeDropped(SpaceRun run, SimulatedReplica replica)
    {
        if (!replica.Subject.IsRolledBack && IsVoter(replica) && !MayBeOver(run, replica.Group))
        {
            replica.Group.Observatory.Report(Symptom.CommittedNotDurable, InvariantNames.CommitQuorumDurability,
                $"{replica.Node.Node} no longer runs {replica.Subject.Id}, which is a voter of {replica.Stream.Group}");
        }
    }

    private static bool IsVoter(SimulatedReplica replica)
    {
        Observatory group = replica.Group.Observatory;
        GroupConfiguration trunk = group.Book.NewestOnTrunk.Configuration;
        return group.Subjects.Where(subject => !subject.IsRolledBack).Select(subject => group.Book.InForce(subject.Memory).Configuration)
            .Where(logged => logged.Epoch > trunk.Epoch).Append(trunk)
            .All(configuration => configuration.Find(replica.Subject.Id) is { Votes: true });
    }

    private static bool MayBeOver(SpaceRun run, SimulatedGroup group)
    {
        if (run.Driver is not ConfigDriver driver || group.Founding.Group == SpaceRun.ConfigGroup)
        {
            return false;
        }

        Observatory config = run.Find(SpaceRun.ConfigGroup)!.Observatory;
        return driver.State.Groups.GetValueOrDefault(group.Founding.Group) is null or { Stage: GroupStage.Retiring }
            || config.Subjects.Any(subject => subject.Memory.End > config.Trunk.End.Index);
    }
}
