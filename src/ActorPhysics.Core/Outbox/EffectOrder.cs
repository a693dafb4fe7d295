using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Core.Outbox;

/// <summary>Keeps a requeued effect from arriving after later ones with its ordering key. See docs/design/outbox.md.</summary>
internal sealed class EffectOrder(OutboxState outbox)
{
    public const string Notice =
        "A later effect with its ordering key may have overtaken it. Drop it, or requeue it with --force.";

    private ImmutableSortedDictionary<string, (LogTime, EffectId)> LatestPending =>
        field ??= LatestOf(outbox.Pending.Values.Select(owed => owed.Effect));

    /// <summary>The dead letters that these effects overtake as they are delivered.</summary>
    public static IEnumerable<DeadEffect> OvertakenBy(IEnumerable<OutboundEffect> delivered, IEnumerable<DeadEffect> letters)
    {
        ImmutableSortedDictionary<string, (LogTime, EffectId)> latest = LatestOf(delivered);
        return latest.IsEmpty ? [] : letters.Where(dead => dead.IsInOrder && Precedes(dead.Effect, latest));
    }

    /// <summary>A requeued effect also comes after those that are pending.</summary>
    public bool IsOvertaken(DeadEffect dead) => outbox.KeepsOrder && dead.Effect.OrderingKey.Length > 0
        && (!dead.IsInOrder || Precedes(dead.Effect, LatestPending));

    /// <summary>The letters that a requeue takes, in the order in which they must leave.</summary>
    /// <param name="refused">How many stay dead because they are overtaken.</param>
    public ImmutableArray<EffectId> ToRequeue(ImmutableArray<EffectId> chosen, bool isForced, out int refused)
    {
        if (!outbox.KeepsOrder)
        {
            refused = 0;
            return chosen;
        }

        DeadEffect[] letters = [.. chosen.Where(outbox.Dead.ContainsKey).Select(id => outbox.Dead[id])];
        DeadEffect[] taken = Array.FindAll(letters, dead => isForced || !IsOvertaken(dead));
        refused = letters.Length - taken.Length;
        return [.. taken.OrderBy(dead => PlaceOf(dead.Effect)).Select(dead => dead.Effect.Id)];
    }

    /// <summary>The time comes first, because the effects of one key may be from several groups.</summary>
    private static (LogTime, EffectId) PlaceOf(OutboundEffect effect) => (effect.EmittedAt, effect.Id);

    private static bool Precedes(OutboundEffect effect, ImmutableSortedDictionary<string, (LogTime, EffectId)> latest) =>
        latest.TryGetValue(effect.OrderingKey, out (LogTime, EffectId) place) && PlaceOf(effect).CompareTo(place) < 0;

    private static ImmutableSortedDictionary<string, (LogTime, EffectId)> LatestOf(IEnumerable<OutboundEffect> effects) =>
        effects.Where(effect => effect.OrderingKey.Length > 0)
            .GroupBy(effect => effect.OrderingKey, StringComparer.Ordinal)
            .ToImmutableSortedDictionary(same => same.Key, same => same.Max(PlaceOf), StringComparer.Ordinal);
}
