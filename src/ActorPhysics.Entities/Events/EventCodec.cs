using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Machines.Json;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Events;

/// <summary>Events last as long as states do, so they have the same stored form, with its renames and migration steps.</summary>
internal static class EventCodec
{
    /// <exception cref="EntityException">The event cannot be stored.</exception>
    public static Message Encode(object happened)
    {
        Type type = happened.GetType();
        ValueCodec codec = ValueCodec.Of(type, JsonRole.State);
        string? problem = type.Name.StartsWith('<') || type.Assembly == typeof(object).Assembly ? "Give it a class of its own." : codec.Problem;
        return problem is null
            ? new Message { Name = TypeShape.NameOf(type), Json = codec.Encode(happened) }
            : throw new EntityException(EntityFailure.NotStorable, $"{TypeShape.NameOf(type)} cannot be an event. {problem}");
    }

    /// <exception cref="EntityException">This build cannot read the event.</exception>
    public static object Decode(Type type, Message stored) => ValueCodec.Of(type, JsonRole.State).Decode(stored.Json.Span)!;
}
