using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Diagnostics;

/// <summary>Everyday trouble of causal spaces. They have no leader and no quorum, so an absent member only holds stability back.</summary>
internal static class CausalRules
{
    public static IEnumerable<Suspicion> Check(Survey survey) =>
        survey.Answers.OrderBy(status => status.Node).SelectMany(status => (status.Evidence?.Causal ?? []).SelectMany(space => Check(status, space)));

    private static IEnumerable<Suspicion> Check(NodeStatus status, CausalEvidence space)
    {
        Finding As(string title, string evidence, string advice) => new(title, space.Group, evidence, advice) { GroupName = space.Name };

        if (space.Problem.Length > 0)
        {
            yield return As("Causal replica refuses writes", $"on {status.Node}: {space.Problem}", "Remove the cause that it names, and read that node's log.").IfLasting(status.Node);
        }

        foreach (var (node, lacks, isReachable) in space.Laggards)
        {
            Finding held = As("Stability held back", $"{node} has not confirmed {lacks} event(s) to {status.Node}{(isReachable ? "" : ", which cannot reach it")}",
                "Reads and writes go on, and metadata grows. Bring the member back, or remove it with 'actorphysics spaces remove-member'.");
            yield return isReachable ? held.IfLasting(node, progress: space.Events - lacks, windows: 2) : held.IfLasting(node);
        }
    }
}
