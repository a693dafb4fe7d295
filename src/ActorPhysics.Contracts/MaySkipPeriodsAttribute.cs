namespace ActorPhysics.Entities;

/// <summary>
/// Says of a timer's message that its work does no harm if it is done again under new idempotency keys, as when it polls. Its calls are then not
/// held for the periods that a restore or put-back makes the timer skip. See docs/guide/entities-calls.md.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class MaySkipPeriodsAttribute : Attribute;
