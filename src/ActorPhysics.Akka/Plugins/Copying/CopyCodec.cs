using ActorPhysics.Akka.Protos;
using Akka.Actor;
using Akka.Persistence.Journal;
using Akka.Persistence.Snapshot;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>
/// Converts between the objects that other plugins exchange and the bytes that they store. Deserializing and serializing again can change a payload: it drops unknown
/// members, and turns actor references into dead letters. So the stored bytes are what is copied and compared. Thread-safe.
/// </summary>
internal sealed class CopyCodec(ActorSystem system)
{
    private readonly PayloadCodec _codec = new(system);

    public SerializerTap Tap { get; } = SerializerTap.Of(system);

    public bool AllowsReserialization { get; set; }

    public SerializedObject Serialize(object value) => _codec.Serialize(value);

    /// <summary>What a plugin has stored of an object that it returned.</summary>
    /// <param name="what">Names the event or snapshot.</param>
    /// <exception cref="InvalidDataException">That is not known.</exception>
    public SerializedObject StoredFormOf(object? value, Type? plugin, string what)
    {
        if (value is null || KeepsObjects(plugin))
        {
            return Serialize(value!);
        }

        if (Tap.OriginOf(value) is { } origin)
        {
            return origin;
        }

        RequireReserialization($"the bytes that {plugin?.Name} has stored of {what} cannot be seen, so a copy could differ unnoticed");
        SerializedObject again = Serialize(value);
        RefuseDeadLetters(again, what);
        return again;
    }

    /// <summary>The object to give a plugin so that it stores these bytes.</summary>
    /// <inheritdoc cref="StoredFormOf" path="/param"/>
    /// <exception cref="InvalidDataException">It would store other bytes.</exception>
    public object ObjectFor(SerializedObject stored, Type? plugin, string what)
    {
        object value = _codec.Deserialize(stored);
        SerializedObject again = Serialize(value);
        if (!again.Equals(stored))
        {
            RefuseDeadLetters(again, what);
            RequireReserialization($"{plugin?.Name} takes only objects, and {what} changes when it is serialized again");
        }

        return value;
    }

    /// <summary>Equal for a payload and its copy.</summary>
    public SerializedObject Comparable(SerializedObject stored) => AllowsReserialization ? Serialize(_codec.Deserialize(stored)) : stored;

    private static bool KeepsObjects(Type? plugin) => typeof(MemoryJournal).IsAssignableFrom(plugin) || typeof(MemorySnapshotStore).IsAssignableFrom(plugin);

    private static void RefuseDeadLetters(SerializedObject serialized, string what)
    {
        if (serialized.Data.Span.IndexOf("/deadLetters"u8) >= 0)
        {
            throw new InvalidDataException($"{what} has an actor reference that this actor system turns into dead letters");
        }
    }

    private void RequireReserialization(string problem)
    {
        if (!AllowsReserialization)
        {
            throw new InvalidDataException($"{problem}; if the objects that this actor system makes of it are complete, set {nameof(PersistenceCopy.AllowReserialization)}");
        }
    }
}
