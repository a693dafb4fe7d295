using ActorPhysics.Core.Membership;

namespace ActorPhysics.Protocol.Placement;

/// <summary>
/// Transfers leadership to as few nodes as can have it (<see cref="LeaderRule.Together"/>): to the node that leads most groups already, and of groups without a voter there to the
/// next. Where leaders are, they stay until more are elsewhere, so nothing is transferred back when a node returns.
/// </summary>
internal sealed class LeaderGathering(PlacementDraft draft)
{
    public void Gather()
    {
        int[] places = ByGroupsLed();
        for (int group = 0; group < draft.LeaderOf.Length && !draft.Budget.IsExhausted; group++)
        {
            int leader = draft.LeaderOf[group];
            if (leader == ClusterView.Nowhere || !draft.Nodes.Serves(leader) || draft.IsBusy[group])
            {
                continue;
            }

            ReadOnlySpan<int> members = draft.View.MembersOf(group);
            foreach (int node in places)
            {
                if (members.IndexOf(node) is var place and >= 0 && draft.View.Groups[group].Members[place].Role == MemberRole.Voter)
                {
                    bool isUnfit = draft.View.Groups[group].UnfitLeaders.Contains(draft.View.Nodes[node].Node);
                    _ = node == leader || isUnfit || draft.TryTransfer(group, node);
                    break;
                }
            }
        }
    }

    /// <summary>The usable nodes, who leads most first, once the transfers under way are done.</summary>
    private int[] ByGroupsLed()
    {
        int[] led = new int[draft.View.Nodes.Length];
        foreach (int leader in draft.LeaderOf)
        {
            if (leader != ClusterView.Nowhere)
            {
                led[leader]++;
            }
        }

        return [.. Enumerable.Range(0, led.Length).Where(draft.Nodes.IsUsable).OrderByDescending(node => led[node]).ThenBy(node => node)];
    }
}
