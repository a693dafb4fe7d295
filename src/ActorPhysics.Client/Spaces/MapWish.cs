using ActorPhysics.Core.Space;

namespace ActorPhysics.Client.Spaces;

/// <summary>Somebody wants a map that is read from now on. Its task ends in the map, or in why there is none.</summary>
/// <param name="isPatient">Whether it waits for a space that does not exist yet.</param>
internal sealed class MapWish(ClientRuntime runtime, bool isPatient)
{
    private readonly TaskCompletionSource<ShardMap> _source = new();

    public bool IsPatient => isPatient;

    public Task<ShardMap> Task => _source.Task;

    public void Grant(ShardMap map) => runtime.Post(() => _source.TrySetResult(map));

    public void Fail(Exception reason) => runtime.Post(() => _source.TrySetException(reason));
}
