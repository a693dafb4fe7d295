using System.Collections.Immutable;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Wire.Crdts;

namespace ActorPhysics.Simulation.Tests.Crdts;

/// <summary>An application's type: a growing set of numbers.</summary>
internal sealed class Numbers(int throwsOn = -1) : Crdt<ImmutableSortedSet<int>, int>("numbers")
{
    public static Numbers Type { get; } = new();

    public override ImmutableSortedSet<int> Empty => [];

    public override ImmutableSortedSet<int> Delta(ImmutableSortedSet<int> state, int update, Dot dot) => [update];

    public override ImmutableSortedSet<int> Merge(ImmutableSortedSet<int> state, ImmutableSortedSet<int> other) =>
        other.Contains(throwsOn) ? throw new InvalidOperationException("a bug") : state.Union(other);

    public override string? Validate(ImmutableSortedSet<int> state, int update) => update == 0 ? "Zero is not allowed." : null;
}
