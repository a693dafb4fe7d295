using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Founding;

/// <summary>Decides, without clocks, whether another founding of a group is the older one. docs/design/identity.md has the argument.</summary>
internal static class FoundingOrder
{
    /// <summary>A node that holds an older founding than <paramref name="own"/>; <c>default</c> if the answers show none.</summary>
    /// <param name="others">What the other nodes answered.</param>
    /// <param name="canElect">Whether the members on these nodes are an election quorum.</param>
    public static NodeId FindSurvivor(FoundingStatus own, IReadOnlyCollection<FoundingStatus> others, Func<IEnumerable<NodeId>, bool> canElect)
    {
        FoundingStatus[] ours = [own, .. others.Where(own.IsSameAs)];
        if (Array.Find(ours, each => each.IsStopped) is { } stopped)
        {
            return stopped.Survivor;
        }

        HashSet<NodeId> heard = [.. ours.SelectMany(each => each.Heard)];
        HashSet<NodeId> registered = [.. ours.SelectMany(each => each.Registered)];
        if (own.Founders.All(heard.Contains))
        {
            return default;
        }

        bool hasQuorum = canElect(ours.Select(each => each.Node));
        IEnumerable<FoundingStatus[]> rivals = others.Where(own.IsRivalOf).GroupBy(each => each.Lineage).Select(holders => holders.ToArray());
        return rivals.FirstOrDefault(IsOlder)?.Min(holder => holder.Node) ?? default;

        bool IsOlder(FoundingStatus[] holders) => holders.All(IsCandidate) && (hasQuorum || holders.All(KnewUsAndNeverRegistered));

        bool IsCandidate(FoundingStatus holder) => !holder.IsStopped && !WasOurs(holder.Node) && (holder.Founders.IsEmpty || HadOurQuorum(holder));

        // A replica that has heard nobody has its lineage from the import of a backup.
        bool HadOurQuorum(FoundingStatus holder) => holder.Founders.SequenceEqual(own.Founders) && holder.Heard.Length > 1;

        // Release 0.3.0 registers a founder whatever data it holds.
        bool WasOurs(NodeId node) => heard.Contains(node) || (!own.Founders.Contains(node) && registered.Contains(node));

        bool KnewUsAndNeverRegistered(FoundingStatus holder) =>
            holder.Heard.Concat(holder.Registered).Contains(own.Node) && registered.Contains(own.Node) && !registered.Contains(holder.Node);
    }
}
