using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Outbox;

/// <summary>Chooses dead letters. One must meet every condition that is set.</summary>
public sealed record DeadLetterFilter
{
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

    /// <summary>Whether it names ids and sets no other condition.</summary>
    internal bool IsOnlyIds => !Ids.IsEmpty && this == new DeadLetterFilter { Ids = Ids };

    internal bool Matches(DeadEffect dead) =>
        (Ids.IsEmpty || Ids.Contains(dead.Effect.Id))
        && (Queue is null || Queue == Queues.Of(dead.Effect))
        && (KeyPrefix.Length == 0 || (dead.Effect.Owner is { } owner && owner.Bytes.StartsWith(System.Text.Encoding.UTF8.GetBytes(KeyPrefix))))
        && dead.Reason.Contains(Reason, StringComparison.Ordinal)
        && dead.GivenUpAt <= GivenUpBy;
}
