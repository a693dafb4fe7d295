using System.Collections.Immutable;
using ActorPhysics.Core.Space;

namespace ActorPhysics.Nodes.Configuration;

/// <summary>One of the sixteen questions that <c>actorphysics describe</c> answers. Unsafe settings are refused by its name.</summary>
internal sealed record DesignPoint(int Number, string Name)
{
    public static DesignPoint Specification { get; } = new(1, "Specification");
    public static DesignPoint HistoryShape { get; } = new(2, "History Shape");
    public static DesignPoint FailureModel { get; } = new(3, "Failure Model");
    public static DesignPoint Authority { get; } = new(4, "Authority / Epochs");
    public static DesignPoint CommitRules { get; } = new(5, "Commit Rules");
    public static DesignPoint Boundaries { get; } = new(6, "Boundaries and Invariants");
    public static DesignPoint Retention { get; } = new(7, "History Retention and Materialization");
    public static DesignPoint Ownership { get; } = new(8, "Ownership / Sharding");
    public static DesignPoint Membership { get; } = new(9, "Membership / Reconfiguration");
    public static DesignPoint Transactions { get; } = new(10, "Transactions / Multi-key Operations");
    public static DesignPoint Externalization { get; } = new(11, "Externalization");
    public static DesignPoint Observation { get; } = new(12, "Observation");
    public static DesignPoint Coordination { get; } = new(13, "Coordination Cuts");
    public static DesignPoint Delivery { get; } = new(14, "Delivery Semantics");
    public static DesignPoint Synchrony { get; } = new(15, "Synchrony Assumptions");
    public static DesignPoint Progress { get; } = new(16, "Progress Guarantees");

    public static ImmutableArray<DesignPoint> All { get; } =
    [
        Specification, HistoryShape, FailureModel, Authority, CommitRules, Boundaries, Retention, Ownership,
        Membership, Transactions, Externalization, Observation, Coordination, Delivery, Synchrony, Progress,
    ];

    public static DesignPoint Of(SpaceRefusal refusal) => refusal.Setting switch
    {
        nameof(SpaceSettings.Quorums) or nameof(SpaceSettings.Witnesses) => CommitRules,
        nameof(SpaceSettings.FailureModel) or nameof(SpaceSettings.Replicas) => FailureModel,
        nameof(SpaceSettings.Sharding) or nameof(SpaceSettings.InitialShards) or nameof(SpaceSettings.InitialSplits) => Ownership,
        nameof(SpaceSettings.Mode) => HistoryShape,
        _ => Specification,
    };

    public string Refusal(string reason) => $"{reason} (design point {Number}, {Name})";
}
