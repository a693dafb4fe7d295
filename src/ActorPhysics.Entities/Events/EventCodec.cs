using System.Reflection;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Events;

/// <summary>Events last as long as states do, so they have the same stored form, with its renames and migration steps.</summary>
internal static class EventCodec
{
    /// <summary>A short name would let an older build take a new event for one of its own, and skip or misread it.</summary>
    public static string NameOf(Type type) => type.GetCustomAttribute<EventNameAttribute>()?.Name ?? type.FullName!;

    /// <exception cref="EntityException">The event cannot be stored.</exception>
    public static Message Encode(object happened)
    {
        Type type = happened.GetType();
        ValueCodec codec = ValueCodec.Of(type, JsonRole.State);
        bool isBorrowed = type.IsGenericType || type.IsArray || type.Assembly == typeof(object).Assembly;
        string? problem = isBorrowed ? "Give it a class of its own that is not generic."
            : NameOf(type) is not { Length: > 0 } ? "Its name is empty."
            : codec.Problem;
        return problem is null
            ? new Message { Name = NameOf(type), Json = codec.Encode(happened) }
            : throw new EntityException(EntityFailure.NotStorable, $"{TypeShape.NameOf(type)} cannot be an event. {problem}");
    }

    /// <exception cref="EntityException">This build cannot read the event.</exception>
    public static object Decode(Type type, Message stored) => ValueCodec.Of(type, JsonRole.State).Decode(stored.Json.Span)!;
}
