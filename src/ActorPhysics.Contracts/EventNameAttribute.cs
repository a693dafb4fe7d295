namespace ActorPhysics.Entities;

/// <summary>
/// The name under which an event is stored, in place of its class's full name. After you rename or move the class, give it the former full name.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class EventNameAttribute(string name) : Attribute
{
    public string Name { get; } = name;
}
