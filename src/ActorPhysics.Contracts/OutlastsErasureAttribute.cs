namespace ActorPhysics.Entities;

/// <summary>
/// Says of a message or request that it must not be lost, as a payment must not. If it or its answer fails, the dead letter keeps its data although
/// its entity is erased, until an operator requeues or drops it. See docs/guide/entities-erasure.md.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class OutlastsErasureAttribute : Attribute;
