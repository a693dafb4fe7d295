namespace ActorPhysics.Wire.Machines;

/// <summary>
/// Declares that a member was renamed. JSON is read under either name. Commands and queries are still written under the former one, so that replicas
/// with the old code read them. See docs/serialization.md.
/// </summary>
/// <param name="name">The name that was stored, in any case.</param>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Field | AttributeTargets.Parameter, AllowMultiple = true)]
public sealed class FormerNameAttribute(string name) : Attribute
{
    public string Name { get; } = name;
}
