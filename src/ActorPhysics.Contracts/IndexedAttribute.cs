namespace ActorPhysics.Entities;

/// <summary>
/// Lets <c>Where</c> and <c>FindAsync</c> search by this member of a state: a string, whole number, bool, enum, Guid or DateOnly,
/// or a collection of them.
/// </summary>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Field)]
public sealed class IndexedAttribute : Attribute;
