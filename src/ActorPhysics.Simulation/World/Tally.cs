using System.Collections.Immutable;

namespace ActorPhysics.Simulation.World;

/// <summary>How often each thing happened in a run.</summary>
internal sealed class Tally
{
    public ImmutableSortedDictionary<string, int> Counts { get; private set; } = ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal);

    /// <param name="times">With zero the name is listed all the same, so that a search shows what it never met.</param>
    public void Add(string what, int times = 1) => Counts = Counts.SetItem(what, Counts.GetValueOrDefault(what) + times);
}
