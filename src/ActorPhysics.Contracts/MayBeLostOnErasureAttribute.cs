namespace ActorPhysics.Entities;

/// <summary>
/// Says of a message or request that it need not be made up for once its sender is erased, as a newsletter need not. Its
/// dead letter then loses its data with the erasure, and can only be dropped. See docs/guide/entities-erasure.md.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class MayBeLostOnErasureAttribute : Attribute;
