using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.Levels;

/// <summary>Compares causal tokens with a replica's state.</summary>
internal static class TokenRules
{
    public static uint LineageOf(ReplicaActor replica) => unchecked((uint)replica.Engine.Stepper.LineageId);

    public static bool IsOtherLineage(uint lineage, ReplicaActor replica) => lineage != 0 && LineageOf(replica) is not 0 and var own && own != lineage;

    /// <summary>A token that covers everything that the replica has applied.</summary>
    public static CausalToken Issue(ClusterId cluster, ReplicaActor replica) => replica.KeepsState
        ? CausalToken.Of(cluster, new GroupFrontier(replica.Group, IncarnationOf(replica), LineageOf(replica), replica.Engine.State.Applied.Index), RangesOf(replica.Ownership))
        : CausalToken.Saturated;

    /// <summary>Why this group can never honour a token, or null.</summary>
    public static string? Objection(CausalToken token, ReplicaActor replica)
    {
        foreach (GroupFrontier frontier in token.Frontiers)
        {
            if (frontier.Group == replica.Group && frontier.Incarnation != IncarnationOf(replica))
            {
                return $"the causal token is of another incarnation of {replica.Group}: of another cluster, or a forced recovery may have lost what it covers; start a new session";
            }

            if (frontier.Group == replica.Group && IsOtherLineage(frontier.Lineage, replica))
            {
                return $"the causal token is of another cluster with the same id: its {replica.Group} was founded separately";
            }
        }

        return null;
    }

    /// <summary>How much of the group's log the token covers.</summary>
    public static LogIndex IndexIn(CausalToken token, GroupId group) => token.Frontiers.Where(each => each.Group == group).Select(each => each.Index).DefaultIfEmpty().Max();

    /// <summary>Whether the session has seen a later owner of keys that the replica takes for its own.</summary>
    public static bool MissesHandoff(CausalToken token, KeyOwnership? keys) => keys?.Owned is { } owned
        && token.Ranges.Any(seen => seen.Space == keys.Space && seen.Version > keys.Since && seen.Range.Intersect(owned) is not null);

    private static uint IncarnationOf(ReplicaActor replica) => unchecked((uint)replica.Configurations.Newest.Incarnation.Value);

    // Ranges given away count too: a command's key may have left before its reply, or that of its retry.
    private static IEnumerable<RangeVersion> RangesOf(KeyOwnership? keys)
    {
        if (keys?.Owned is { } owned)
        {
            yield return new RangeVersion(keys.Space, owned, keys.Since);
        }

        foreach (GivenRange given in keys?.Given ?? [])
        {
            yield return new RangeVersion(keys!.Space, given.Range, given.Version);
        }
    }
}
