namespace ActorPhysics.Entities;

/// <summary>
/// Says of an entity class that its entities belong to no tenant, like a price list or a job for all customers. Every
/// caller can reach them, unless your own filters object. See docs/guide/entities-context.md.
/// </summary>
[AttributeUsage(AttributeTargets.Class)]
public sealed class SharedByTenantsAttribute : Attribute;
