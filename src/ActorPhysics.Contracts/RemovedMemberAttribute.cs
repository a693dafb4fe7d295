namespace ActorPhysics.Wire.Machines;

/// <summary>
/// Declares that a type no longer has a member. Its value in snapshots and commands is dropped. See docs/engine/evolving-a-machine.md.
/// </summary>
/// <param name="name">The name that was stored, in any case.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, AllowMultiple = true)]
public sealed class RemovedMemberAttribute(string name) : Attribute
{
    public string Name { get; } = name;
}
