namespace ActorPhysics.Entities;

/// <summary>
/// Says of the message of a repeating timer or a schedule that one period more or less does no harm, as when it polls.
/// A period that it misses or fails then leaves no record of its own. See docs/operations/entities.md.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class MaySkipPeriodsAttribute : Attribute;
