namespace ActorPhysics.Entities.Types;

/// <summary>Copies of what a handler has sent and recorded, for a unit test.</summary>
internal sealed class HandlerRecord
{
    /// <summary>A call to another system has no entity.</summary>
    public List<(Type? Entity, string Target, object Message)> Sent { get; } = [];

    public List<object> Events { get; } = [];
}
