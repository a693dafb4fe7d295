namespace ActorPhysics.Entities;

/// <summary>
/// Says of a request or an entity's own message that even its success must not go unnoticed after an erasure. If its
/// handler then stores something, which cannot be kept, it becomes a dead letter. See docs/guide/entities-erasure.md.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class OutlastsErasureAttribute : Attribute;
