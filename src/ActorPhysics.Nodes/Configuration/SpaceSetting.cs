using System.Collections.Immutable;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Hosting.Configuration;

/// <summary>How a space lays its keys out.</summary>
public enum SpaceSharding
{
    /// <summary>By the hash of the key: even load.</summary>
    Hash,

    /// <summary>By the key itself: neighbouring keys stay together.</summary>
    Ordered,
}

/// <summary>What the quorums of a space's groups are like, whoever their members are.</summary>
public enum SpaceQuorumKind
{
    /// <summary>More than half of the members.</summary>
    Majority,

    /// <summary>Elections and commits need different numbers of members.</summary>
    Flexible,

    /// <summary>A number of zones, and in each a majority of its members.</summary>
    Domains,
}

public sealed record SpaceQuorumSettings
{
    public required SpaceQuorumKind Kind { get; init; }

    /// <summary>What an election needs. Flexible: members. Domains: zones, null for a majority of them. Otherwise null.</summary>
    [Within("1", "64")]
    public required int? Election { get; init; }

    /// <summary>What a commit needs, in the terms of <see cref="Election"/>.</summary>
    [Within("1", "64")]
    public required int? Commit { get; init; }

    public QuorumShape ToShape() => Kind switch
    {
        SpaceQuorumKind.Flexible => new FlexibleShape(Election.GetValueOrDefault(), Commit.GetValueOrDefault()),
        SpaceQuorumKind.Domains => new FailureDomainShape(Election, Commit),
        _ => MajorityShape.Instance,
    };
}

/// <summary>A space that the config group creates when it is missing.</summary>
public sealed record SpaceSetting
{
    [Identifier]
    public required string Name { get; init; }

    /// <summary>The state machine: <c>kv</c>, or a name registered by the host.</summary>
    [Identifier]
    public required string Machine { get; init; }

    /// <summary>A causal space takes only a name and the number of replicas; the other settings do not apply to it.</summary>
    public SpaceMode Mode { get; init; }

    public StateStorage Storage { get; init; }

    public required SpaceSharding Sharding { get; init; }

    /// <summary>With how many shards it begins.</summary>
    [Within("1", "65536")]
    public required int Shards { get; init; }

    /// <summary>Ordered: where the shards begin, but for the first. Otherwise empty.</summary>
    public required ImmutableArray<string> SplitKeys { get; init; }

    [Within("1", "64")]
    public required int Replicas { get; init; }

    /// <summary>Whether a space with fewer replicas grows to three once three nodes take replicas. A causal space does not.</summary>
    public bool Grows { get; init; }

    /// <summary>Whether the space gets more shards as its data and the cluster grow. An ordered or a causal space does not.</summary>
    public bool Splits { get; init; }

    [Within("0", "63")]
    public required int Witnesses { get; init; }

    public required GroupFailureModel FailureModel { get; init; }

    public GroupAuthority Authority { get; init; }

    /// <summary>Under assigned authority, writes are refused while fewer replicas are in sync.</summary>
    [Within("1", "64")]
    public int MinInSync { get; init; } = 1;

    public required SpaceQuorumSettings Quorum { get; init; }

    /// <summary>The settings in the config group's terms.</summary>
    public SpaceSettings ToSpaceSettings() => Mode == SpaceMode.Causal ? SpaceSettings.Causal(Name, Replicas) : new()
    {
        Name = Name,
        Specification = Machine,
        Storage = Storage,
        Sharding = Sharding == SpaceSharding.Ordered ? ShardingKind.Ordered : ShardingKind.Hash,
        InitialShards = Shards,
        InitialSplits = [.. SplitKeys.Select(SpaceKey.OfText)],
        Replicas = Replicas,
        Witnesses = Witnesses,
        FailureModel = FailureModel == GroupFailureModel.CrashStop ? CrashStop.Instance : CrashRecovery.Instance,
        Quorums = Authority == GroupAuthority.Assigned ? new AssignedShape(MinInSync) : Quorum.ToShape(),
    };
}
