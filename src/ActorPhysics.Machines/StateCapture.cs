using System.Text.Json;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Serialization.Snapshots;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>Creates and reads state snapshots. docs/reference/serialization.md lists the types that JSON supports.</summary>
public static class StateCapture
{
    /// <summary>Captures an immutable value. It is serialized later, on another thread, so it must never change.</summary>
    /// <exception cref="NotSupportedException">The type contains a hash-ordered collection; see <see cref="JsonPayload"/>.</exception>
    public static IStateCapture Json<T>(T picture) => JsonCapture.Of(picture, isMutable: false);

    /// <summary>Serializes a mutable state immediately. This blocks the replica, so it suits small states.</summary>
    /// <exception cref="NotSupportedException">As for <see cref="Json{T}"/>.</exception>
    public static IStateCapture JsonNow<T>(T state) => JsonCapture.Of(state, isMutable: true);

    /// <summary>Captures bytes without copying them. They must never change.</summary>
    public static IStateCapture OfBytes(ReadOnlyMemory<byte> bytes) => new Bytes(bytes);

    /// <summary>Reads what a JSON capture wrote.</summary>
    /// <exception cref="InvalidDataException">It is not JSON of that type.</exception>
    public static T ReadJson<T>(Stream snapshot)
    {
        try
        {
            return JsonState.Read<T>(snapshot) ?? throw new InvalidDataException($"The snapshot holds null instead of a {typeof(T).Name}.");
        }
        catch (JsonException fault)
        {
            throw new InvalidDataException($"The snapshot is not a valid {typeof(T).Name}: {fault.Message}", fault);
        }
    }

    private sealed class Bytes(ReadOnlyMemory<byte> bytes) : IStateCapture
    {
        public void WriteTo(Stream output) => output.Write(bytes.Span);

        public void Dispose()
        {
        }
    }
}
