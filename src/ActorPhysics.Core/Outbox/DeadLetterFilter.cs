using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Outbox;

/// <summary>Chooses dead letters. One must meet every condition that is set. Only <see cref="All"/> may have no condition.</summary>
public sealed record DeadLetterFilter
{
    public static DeadLetterFilter All { get; } = new() { MeansAll = true };

    /// <summary>Empty for any id.</summary>
    public ImmutableHashSet<EffectId> Ids { get; init; } = [];

    /// <summary>A <see cref="QueueStatus.Name"/>; null for any.</summary>
    public string? Queue { get; init; }

    /// <summary>The start of the key that emitted it, such as <c>order/</c> for an entity type; empty for any.</summary>
    public string KeyPrefix { get; init; } = "";

    /// <summary>A part of the reason, which names the request of an entity too; empty for any.</summary>
    public string Reason { get; init; } = "";

    /// <summary>The latest time at which it was given up.</summary>
    public LogTime GivenUpBy { get; init; } = LogTime.Never;

    /// <summary>An empty list of ids, or a text that was never set, must not choose every dead letter.</summary>
    internal bool LacksCondition => !MeansAll && this is { Ids.IsEmpty: true, Queue: null, KeyPrefix: "", Reason: "" } && GivenUpBy == LogTime.Never;

    /// <summary>Whether it names ids and sets no other condition.</summary>
    internal bool IsOnlyIds => !Ids.IsEmpty && this == new DeadLetterFilter { Ids = Ids };

    private bool MeansAll { get; init; }

    internal bool Matches(DeadEffect dead) =>
        (Ids.IsEmpty || Ids.Contains(dead.Effect.Id))
        && (Queue is null || Queue == OwedQueues.Of(dead.Effect))
        && (KeyPrefix.Length == 0 || (dead.Effect.Owner is { } owner && owner.Bytes.StartsWith(System.Text.Encoding.UTF8.GetBytes(KeyPrefix))))
        && dead.Reason.Contains(Reason, StringComparison.Ordinal)
        && dead.GivenUpAt <= GivenUpBy;
}
