using System.Collections.Immutable;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Hosting.Configuration;

/// <summary>How the replicas of a group may fail, hence what an acknowledgement must mean (seed §5.3).</summary>
public enum GroupFailureModel
{
    /// <summary>A replica comes back with what it had made durable; only durable entries are acknowledged.</summary>
    CrashRecovery,

    /// <summary>A replica that stopped never comes back under its identity; an appended entry may be acknowledged.</summary>
    CrashStop,

    /// <summary>Fewer than a third of the members may lie. Votes, requests and replies are signed.</summary>
    Byzantine,
}

/// <summary>Where a group's leader gets its authority.</summary>
public enum GroupAuthority
{
    /// <summary>The members elect it, and a quorum of them commits.</summary>
    Elected,

    /// <summary>The config group assigns a primary and an in-sync set, and that whole set commits.</summary>
    Assigned,
}

public enum QuorumKind
{
    /// <summary>More than half of the members.</summary>
    Majority,

    /// <summary>Elections and commits need different numbers of members.</summary>
    Flexible,

    /// <summary>Members have weights; elections and commits need a sum of weight.</summary>
    Weighted,

    /// <summary>Members stand in zones; a majority of zones, and in each a majority of its members.</summary>
    Domains,
}

/// <summary>One consensus group: a state machine replicated over member nodes.</summary>
public sealed record GroupSettings
{
    [Within("1", "4294967295")]
    public required GroupId Id { get; init; }

    [Identifier]
    public required string Name { get; init; }

    /// <summary>The state machine: <c>kv</c>, <c>register</c>, or a name registered by the host.</summary>
    [Identifier]
    public required string Machine { get; init; }

    /// <summary>The config group is in memory whatever this says.</summary>
    public StateStorage Storage { get; init; }

    public required GroupFailureModel FailureModel { get; init; }

    public GroupAuthority Authority { get; init; }

    /// <summary>Under assigned authority, writes are refused while fewer replicas are in sync.</summary>
    [Within("1", "64")]
    public int MinInSync { get; init; } = 1;

    public required QuorumSettings Quorum { get; init; }

    /// <summary>The nodes that hold a replica; empty means every node of the cluster. See <see cref="NodeOptions.MembersOf"/>.</summary>
    public required ImmutableArray<NodeId> Members { get; init; }

    /// <summary>For a Byzantine group: the file with the public keys of its members and clients.</summary>
    public string? PublicKeys { get; init; }

    /// <summary>For a Byzantine group: the file with this member's private key.</summary>
    public string? SigningKey { get; init; }

    /// <summary>For a Byzantine group: the file with the private key of an actor system's own client.</summary>
    public string? ClientKey { get; init; }

    internal bool IsByzantine => FailureModel == GroupFailureModel.Byzantine;

    public FailureModel ToFailureModel() =>
        IsByzantine ? new Byzantine(Math.Max(1, BftGroup.FaultsAmong(Members.Length))) : FailureModel == GroupFailureModel.CrashStop ? CrashStop.Instance : CrashRecovery.Instance;

    /// <summary>The config group is elected, whatever it inherits from the defaults.</summary>
    internal bool IsAssigned() => Authority == GroupAuthority.Assigned && Machine != ConfigSettings.MachineName;

    internal string MachineWithStorage() => new MachineName(Machine, Machine == ConfigSettings.MachineName ? StateStorage.Memory : Storage).ToString();
}

/// <summary>Which sets of members may elect and commit.</summary>
public sealed record QuorumSettings
{
    public required QuorumKind Kind { get; init; }

    /// <summary>What an election needs. Flexible: members. Weighted: weight. Domains: zones, null for a majority of them. Otherwise null.</summary>
    [Within("1", "1000000")]
    public required int? Election { get; init; }

    /// <summary>What a commit needs, in the terms of <see cref="Election"/>.</summary>
    [Within("1", "1000000")]
    public required int? Commit { get; init; }

    /// <summary>Weighted: the weight of each member. Otherwise empty.</summary>
    [Within("1", "255")]
    public required ImmutableSortedDictionary<NodeId, int> Weights { get; init; }

    /// <summary>Domains: the zone of each member. Otherwise empty.</summary>
    [Identifier]
    public required ImmutableSortedDictionary<NodeId, string> Zones { get; init; }

    /// <summary>The rule from which the group's quorum system is built.</summary>
    /// <param name="members">The nodes that vote; of checked options all have the weight or zone that the kind asks for.</param>
    /// <param name="replicaOn">The replica that a node holds.</param>
    public QuorumRule ToRule(IEnumerable<NodeId> members, Func<NodeId, ReplicaId> replicaOn)
    {
        // A zone's number is the rank of its name, which every node computes alike.
        string[] zones = [.. Zones.Values.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];
        return Kind switch
        {
            QuorumKind.Majority => new MajorityRule([.. members.Select(replicaOn)]),
            QuorumKind.Flexible => new FlexibleRule([.. members.Select(replicaOn)], Election.GetValueOrDefault(), Commit.GetValueOrDefault()),
            QuorumKind.Weighted => new WeightedRule(
                [.. members.Select(node => new WeightedVoter(replicaOn(node), Weights[node]))],
                Election.GetValueOrDefault(),
                Commit.GetValueOrDefault()),
            QuorumKind.Domains => new FailureDomainRule(
                [.. members.Select(node => new PlacedVoter(replicaOn(node), new FailureDomainId((ulong)Array.IndexOf(zones, Zones[node]))))],
                Election,
                Commit),
            _ => throw new NotSupportedException($"quorum kind {Kind}"),
        };
    }
}
