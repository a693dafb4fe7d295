using System.Collections.Immutable;
using System.Globalization;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Diagnostics;

/// <summary>Replicas of one group whose states differ at one index.</summary>
/// <param name="Camps">The nodes by digest, at the newest such index. The largest camp comes first.</param>
/// <param name="From">The oldest index at which a difference was seen.</param>
internal sealed record StateDifference(LogIndex At, ImmutableArray<IGrouping<ulong, NodeId>> Camps, LogIndex From)
{
    /// <summary>When a node first saw it; null if this is not known.</summary>
    public LogTime? Since { get; init; }

    /// <summary>The nodes outside the largest camp; all of them if no camp is the largest.</summary>
    public IEnumerable<NodeId> Odd => Camps.Skip(HasLargestCamp ? 1 : 0).SelectMany(camp => camp);

    private bool HasLargestCamp => Camps[0].Count() > Camps[1].Count();

    /// <summary>Null if all comparable digests are equal.</summary>
    public static StateDifference? In(GroupView group)
    {
        (NodeId Node, ReplicaDigest Digest)[][] differing =
            [.. CommonDigests(group).Where(same => same.DistinctBy(each => each.Digest.Value).Skip(1).Any()).OrderBy(same => same[0].Digest.At)];
        return differing is [.., var newest]
            ? new(newest[0].Digest.At, [.. newest.GroupBy(each => each.Digest.Value, each => each.Node).OrderByDescending(camp => camp.Count())], differing[0][0].Digest.At)
            : null;
    }

    /// <summary>Digests that must be equal. Different versions and builds may write the same state differently.</summary>
    public static IEnumerable<(NodeId Node, ReplicaDigest Digest)[]> CommonDigests(GroupView view) =>
        from replica in view.Replicas
        from digest in replica.Evidence.Digests
        group (replica.Status.Node, digest) by (digest.At, digest.Basis, replica.Group.Incarnation, replica.Group.SupportedMachineVersion, replica.Node.Software) into same
        where same.Skip(1).Any()
        select same.ToArray();

    public static string TextOf(LogTime time) => DateTimeOffset.FromUnixTimeMilliseconds((long)time.UnixMilliseconds).ToString("u", CultureInfo.InvariantCulture);

    public override string ToString() =>
        $"the replicas' states differ at index {At}: {string.Join(", ", Camps.Select(camp => $"digest {camp.Key:x16} on {string.Join(" and ", camp)}"))}; "
        + (HasLargestCamp ? $"the state on {string.Join(" and ", Odd)} differs from that of most" : "no state is that of most")
        + $", since index {From} or earlier{(Since is { } since ? $", first seen {TextOf(since)}" : "")}";
}
