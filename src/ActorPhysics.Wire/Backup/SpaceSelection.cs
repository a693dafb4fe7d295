using System.Collections.Immutable;

namespace ActorPhysics.Wire.Backup;

/// <summary>The spaces that a backup takes.</summary>
/// <param name="Only">Empty for all.</param>
internal sealed record SpaceSelection(ImmutableArray<string> Only, ImmutableArray<string> Skipped)
{
    public static SpaceSelection All { get; } = new([], []);

    public bool IsAll => Only.IsEmpty && Skipped.IsEmpty;

    public bool Takes(string space) => (Only.IsEmpty || Only.Contains(space)) && !Skipped.Contains(space);
}
