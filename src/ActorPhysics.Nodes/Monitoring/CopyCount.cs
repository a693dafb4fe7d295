using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>Compares the copies of each group with the number that it should have, and that the nodes can hold.</summary>
internal static class CopyCount
{
    /// <param name="spaces">The spaces that serve.</param>
    /// <param name="nodes">How many nodes can hold replicas.</param>
    public static IEnumerable<HealthProblem> Problems(IReadOnlyCollection<NodeStatus> answers, IEnumerable<SpaceSummary> spaces, int nodes)
    {
        GroupView[] groups = [.. GroupView.AllOf(answers).Where(group => group.Leader?.Group.Configuration is not null)];

        // The config leader's settings decide what grows.
        NodeStatus? leader = groups.Select(group => group.Leader!).FirstOrDefault(each => each.Group.Group == each.Node.ConfigGroup)?.Node;
        foreach (GroupView group in groups.Where(group => group.Id.CompareTo(GroupCharter.FirstMadeGroup) < 0))
        {
            int wanted = leader is { GrowsConfigGroup: true } && group.Id == leader.ConfigGroup ? Growth.Copies : 1;
            if (Judge($"group '{group.Name}'", CopiesOf(group), wanted, nodes, $"members {group.Id.Value} add") is { } problem)
            {
                yield return problem;
            }
        }

        ILookup<string, GroupView> shards = groups.ToLookup(group => group.Name[..Math.Max(0, group.Name.IndexOf('/', StringComparison.Ordinal))]);
        foreach ((string name, int replicas) in spaces.Select(space => (space.Settings.Name, space.Settings.Replicas)))
        {
            int wanted = leader?.GrowingSpaces.Contains(name) == true ? Math.Max(replicas, Growth.Copies) : replicas;
            if (shards[name].MinBy(CopiesOf) is { } weakest
                && Judge($"a shard of '{name}'", CopiesOf(weakest), wanted, nodes, $"spaces set-replicas {name}") is { } problem)
            {
                yield return problem;
            }
        }
    }

    /// <summary>A joint configuration still needs a quorum of the old voters, so a new one does not count yet.</summary>
    public static int CopiesIn(GroupConfiguration configuration)
    {
        QuorumSystem quorums = configuration is { Stage: MembershipStage.Joint, Quorums.Rule: JointRule joint }
            ? QuorumSystem.Create(joint.Old, configuration.FailureModel)
            : configuration.Quorums;
        return quorums.Members.Count(configuration.MayLead);
    }

    private static int CopiesOf(GroupView group) => CopiesIn(group.Leader!.Group.Configuration!);

    private static HealthProblem? Judge(string subject, int copies, int wanted, int nodes, string command)
    {
        if (copies < Math.Min(wanted, nodes))
        {
            string remedy = nodes < wanted ? $": add nodes, or see 'actorphysics {command}'" : "";
            return new(HealthLevel.Degraded, $"{subject} has {copies} of {wanted} copies{remedy}") { Kind = ProblemKind.MissingCopies };
        }

        return copies == 1 && nodes > 1
            ? new(HealthLevel.Degraded, $"{subject} has one copy: see 'actorphysics {command}'") { Kind = ProblemKind.SingleCopy }
            : null;
    }
}
