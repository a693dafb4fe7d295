using System.Collections.Immutable;
using ActorPhysics.Core.Fitness;

namespace ActorPhysics.Protocol.Fitness;

/// <summary>What a node tells its peers of its fitness.</summary>
/// <param name="Usual">Its usual delays, as far as it has measured them lately.</param>
internal sealed record Vitals(FitnessLevel Level, bool CanStore, bool TakesLeaders, ImmutableSortedDictionary<Delay, TimeSpan> Usual)
{
    /// <summary>Of a node that does not judge itself.</summary>
    public static Vitals Unjudged { get; } =
        new(FitnessLevel.Fit, CanStore: true, TakesLeaders: true, ImmutableSortedDictionary<Delay, TimeSpan>.Empty);
}
