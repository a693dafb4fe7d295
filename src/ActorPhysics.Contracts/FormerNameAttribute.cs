namespace ActorPhysics.Wire.Machines;

/// <summary>
/// Declares that a member was renamed. It is read under either name, and still written under the former one, so that replicas and clients with the old
/// code read it. See docs/engine/evolving-a-machine.md.
/// </summary>
/// <param name="name">The name that was stored, in any case.</param>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Field | AttributeTargets.Parameter, AllowMultiple = true)]
public sealed class FormerNameAttribute(string name) : Attribute
{
    public string Name { get; } = name;
}
