using ActorPhysics.Nodes.Backup.Stores;

namespace ActorPhysics.Simulation.Storage;

/// <summary>One process's access to an archive in memory.</summary>
/// <param name="travel">Stands for the way of a request to the store, and of its answer back. It may take time, and fail.</param>
internal sealed class SimulatedArchiveStore(SortedDictionary<string, byte[]> objects, Func<Task> travel) : IArchiveStore
{
    public string Location => "the simulated archive";

    public Task<bool> TryCreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        CallAsync(() => objects.TryAdd(name, content.ToArray()));

    public Task<byte[]?> ReadAsync(string name, CancellationToken cancellation) => CallAsync(() => objects.GetValueOrDefault(name));

    public Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellation) =>
        CallAsync<IReadOnlyList<string>>(() => [.. objects.Keys.Where(name => name.StartsWith(folder, StringComparison.Ordinal))]);

    public Task DeleteAsync(string name, CancellationToken cancellation) => CallAsync(() => objects.Remove(name));

    public void Dispose()
    {
        // The objects outlive every process.
    }

    private async Task<T> CallAsync<T>(Func<T> effect)
    {
        await travel().ConfigureAwait(false);
        T result = effect();
        await travel().ConfigureAwait(false);
        return result;
    }
}
