namespace ActorPhysics.Entities;

/// <summary>
/// Lets <c>Where</c> find, order and count states by up to four members: those that a query compares for equality
/// come first, and then the one for its range and order. See docs/guide/entities-queries.md.
/// </summary>
/// <param name="members">Their names, as in <c>nameof(Customer), nameof(PlacedAt)</c>.</param>
[AttributeUsage(AttributeTargets.Class, AllowMultiple = true)]
public sealed class OrderedIndexAttribute(params string[] members) : Attribute
{
    public IReadOnlyList<string> Members { get; } = members;

    /// <summary>Refuses a call that would give an entity the same values as another, in any shard. States with a null member do not count.</summary>
    public bool IsUnique { get; set; }

    /// <summary>
    /// Promises that no migration step of the state changes these members. The index then serves on while a new step rewrites the states.
    /// </summary>
    public bool IgnoresMigrationSteps { get; set; }
}
