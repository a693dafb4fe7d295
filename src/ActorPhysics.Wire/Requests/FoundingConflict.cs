using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Wire.Requests;

/// <summary>Tells an operator that a group was founded twice, in the same words in the log and in every command.</summary>
internal static class FoundingConflict
{
    /// <summary>Null if the nodes agree.</summary>
    public static string? Describe(IReadOnlyCollection<FoundingStatus> foundings) => DescribeStopped(foundings) ?? DescribeRunning(foundings);

    /// <summary>Null unless a node has stopped for an older founding.</summary>
    public static string? DescribeStopped(IEnumerable<FoundingStatus> foundings)
    {
        FoundingStatus[] stopped = [.. foundings.Where(founding => founding.IsStopped)];
        if (stopped is [])
        {
            return null;
        }

        string younger = Names(stopped.Select(founding => founding.Node));
        string survivors = Names(stopped.Select(founding => founding.Survivor));
        string ids = string.Join(',', stopped.Select(founding => founding.Id).Distinct(StringComparer.Ordinal));
        return $"{survivors} holds the data of an older cluster of this name, so {younger} stopped serving what was founded again on empty storage. "
            + $"Keep the disk of {survivors}. Put the lost disks back, or run 'actorphysics recover --all --dry-run'; "
            + $"after the recovery, start {younger} on empty storage. "
            + $"To give the older data up instead, set cluster.keep-founding (KeepFounding) to \"{ids}\". See docs/operations/recovery.md";
    }

    /// <summary>Null unless two foundings of one group both run.</summary>
    public static string? DescribeRunning(IEnumerable<FoundingStatus> foundings)
    {
        foreach (var group in foundings.Where(founding => !founding.IsStopped).GroupBy(founding => (founding.Group, founding.Incarnation)))
        {
            string[] sides = [.. group.OrderBy(each => each.Node).GroupBy(each => each.Lineage, each => each.Node).Select(Names)];
            if (sides.Length > 1)
            {
                return $"group {group.Key.Group.Value} was founded more than once: there is one history on {string.Join(" and another on ", sides)}. "
                    + "They cannot be merged. Stop the nodes whose data you give up; if the others then lack a quorum, "
                    + "run 'actorphysics recover --all --dry-run'. See docs/operations/recovery.md";
            }
        }

        return null;
    }

    private static string Names(IEnumerable<NodeId> nodes) => string.Join(", ", nodes.Distinct().Order());
}
