namespace ActorPhysics.Protocol.Placement;

/// <summary>
/// Evens out the nodes' bytes. A node with too many swaps a large replica for a smaller one, so each keeps its number of replicas. A swap never makes
/// the lighter node the heavier one, so the swaps end.
/// </summary>
internal sealed class ByteBalance(PlacementDraft draft, GroupsByNode groups)
{
    // Sizes are reported again only when they have changed by a quarter.
    private const int TolerancePercent = 20;
    private const long MinGainBytes = 256 * 1024 * 1024;

    // How many of the lightest nodes are asked for a swap.
    private const int MostPartners = 8;

    private readonly long[] _bytes = new long[draft.View.Nodes.Length];

    /// <summary>Call it while no move is under way.</summary>
    public void Balance()
    {
        List<int> nodes = [.. Enumerable.Range(0, _bytes.Length).Where(node => draft.Nodes.IsUsable(node) && draft.Nodes.Share[node] > 0)];
        foreach (int node in nodes)
        {
            foreach (int group in groups.On(node))
            {
                _bytes[node] += draft.BytesOn(group, node);
            }
        }

        Int128 allBytes = nodes.Sum(node => _bytes[node]);
        long allShares = nodes.Sum(node => draft.Nodes.Share[node]);
        nodes = [.. nodes.OrderBy(Excess)];
        while (nodes is [_, .., int heavy] && Excess(heavy) >= MinGainBytes && !draft.MustStop)
        {
            nodes.Remove(heavy);
            foreach (int light in nodes.Take(MostPartners).Where(light => IsOutOfBounds(heavy) || (Excess(light) < 0 && IsOutOfBounds(light))))
            {
                if (TrySwap(heavy, light, mostGain: (Excess(heavy) - Excess(light)) / 2))
                {
                    nodes.Remove(light);
                    break;
                }
            }
        }

        long ShareOf(int node) => (long)(allBytes * draft.Nodes.Share[node] / allShares);

        long Excess(int node) => _bytes[node] - ShareOf(node);

        bool IsOutOfBounds(int node) => Math.Abs(Excess(node)) > ShareOf(node) / 100 * TolerancePercent;
    }

    private bool TrySwap(int heavy, int light, long mostGain)
    {
        if (Movable(light, heavy) is not [var small, ..])
        {
            return false;
        }

        // A swap copies both replicas, which a gain of less than half of the larger one does not repay.
        List<(int Group, long Bytes)> fitting = Movable(heavy, light)
            .FindAll(large => large.Bytes - small.Bytes is var gain && gain >= Math.Max(MinGainBytes, large.Bytes / 2) && gain <= mostGain);
        return fitting is [.., var largest]
            && draft.MayChain([(largest.Group, heavy, light), (small.Group, light, heavy)])
            && draft.Replace(largest.Group, heavy, light, PlacementReason.ReplicaBalance)
            && draft.Replace(small.Group, light, heavy, PlacementReason.ReplicaBalance);
    }

    /// <summary>The groups whose replica may go from one node to the other, the smallest first.</summary>
    private List<(int Group, long Bytes)> Movable(int from, int to) =>
    [
        .. groups.On(from).ToArray()
            .Where(group => draft.IsHealthy[group] && draft.Seats.Of(group, from).Allows(to))
            .Select(group => (Group: group, Bytes: draft.BytesOn(group, from)))
            .OrderBy(replica => replica.Bytes),
    ];
}
