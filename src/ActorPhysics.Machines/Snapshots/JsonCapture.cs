using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Serialization.Snapshots;

namespace ActorPhysics.Machines.Snapshots;

/// <summary>A state as JSON.</summary>
internal sealed class JsonCapture(JsonState state) : IStateCapture
{
    public JsonState State => state;

    public static IStateCapture Of<T>(T state, bool isMutable) =>
        JsonState.Of(state, isMutable, out byte[] plain) is { } json ? new JsonCapture(json) : StateCapture.OfBytes(plain);

    public void WriteTo(Stream output) => state.WriteTo(output);

    public void Dispose()
    {
    }
}
