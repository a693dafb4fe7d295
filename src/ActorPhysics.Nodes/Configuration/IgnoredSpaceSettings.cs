using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Nodes.Configuration;

/// <summary>The settings of a space count only when it is created.</summary>
internal static class IgnoredSpaceSettings
{
    /// <summary>Null if the space is as declared.</summary>
    public static string? Describe(SpaceSettings declared, SpaceSummary space)
    {
        SpaceSettings stored = space.Settings;
        (string Key, object Declared, object Stored)[] settings =
        [
            ("mode", declared.Mode, stored.Mode),
            ("machine", declared.Specification, stored.Specification),
            ("storage", declared.Storage, stored.Storage),
            ("sharding", declared.Sharding, stored.Sharding),

            // After a split, both the first number and today's are right.
            ("shards", declared.InitialShards, declared.InitialShards == stored.InitialShards ? stored.InitialShards : space.Shards),
            ("split-keys", $"[{string.Join(", ", declared.InitialSplits)}]", $"[{string.Join(", ", stored.InitialSplits)}]"),
            ("replicas", declared.Replicas, stored.Replicas),
            ("witnesses", declared.Witnesses, stored.Witnesses),
            ("failure-model", declared.FailureModel, stored.FailureModel),
            ("quorum and authority", declared.Quorums, stored.Quorums),
        ];
        string[] ignored = [.. settings.Where(each => !each.Declared.Equals(each.Stored)).Select(each => $"{each.Key} = {each.Declared} (it has {each.Stored})")];
        return ignored is [] ? null
            : $"The space '{declared.Name}' exists already, and ignores {string.Join(", ", ignored)}. "
                + "Only its shards and replicas can be changed, with 'actorphysics split', 'merge' and 'spaces set-replicas'.";
    }
}
