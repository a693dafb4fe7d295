namespace ActorPhysics.Entities.Types;

/// <summary>Copies of what a handler has sent and recorded, for a unit test.</summary>
internal sealed class HandlerRecord
{
    /// <summary>A call to another system has no entity.</summary>
    public List<(Type? Entity, string Target, object Message)> Sent { get; } = [];

    public List<object> Events { get; } = [];

    /// <summary>By the names of their types. It lasts for the whole test, because children also start in later commits.</summary>
    public Dictionary<string, Type> ChildClasses { get; init; } = new(StringComparer.Ordinal);
}
