namespace ActorPhysics.Nodes.Backup.Stores;

/// <summary>
/// Writes to a server only after it has shown that it creates a name once. Some servers that imitate S3 ignore the condition, and others check it
/// before they take a lock. On those, two clusters could overwrite each other's objects.
/// </summary>
/// <param name="endpoint">Null for the provider's own server.</param>
internal sealed class ProbedArchiveStore(IArchiveStore store, Uri? endpoint) : IArchiveStore
{
    public const string GoogleRefusal = "Google Cloud Storage is not supported as an archive. Its interface for S3 does not take If-None-Match on "
        + "writes, so writers could overwrite each other.";

    /// <summary>No name of an object has an underscore, so lists leave this folder out.</summary>
    public const string ProbeFolder = "_probes/";

    private readonly SemaphoreSlim _probing = new(1);

    /// <summary>Null until a probe has ended. A refusal is final, because a server with a race would pass a later probe by luck.</summary>
    private bool? _isExclusive;

    public string Location => store.Location;

    public async Task<bool> TryCreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        if (endpoint?.Host.EndsWith(".googleapis.com", StringComparison.Ordinal) == true)
        {
            throw new IOException(GoogleRefusal);
        }

        if (!await IsExclusiveAsync(cancellation).ConfigureAwait(false))
        {
            throw new IOException("The server does not enforce conditional writes (If-None-Match: *), so writers could overwrite each other. "
                + "Use a version of it that does, if there is one, or another store.");
        }

        return await store.TryCreateAsync(name, content, cancellation).ConfigureAwait(false);
    }

    public Task<byte[]?> ReadAsync(string name, CancellationToken cancellation) => store.ReadAsync(name, cancellation);

    public Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellation) => store.ListAsync(folder, cancellation);

    public Task DeleteAsync(string name, CancellationToken cancellation) => store.DeleteAsync(name, cancellation);

    public Task FindRemnantsAsync(StoreRemnants found, CancellationToken cancellation) => store.FindRemnantsAsync(found, cancellation);

    public void Dispose() => store.Dispose();

    private async Task<bool> IsExclusiveAsync(CancellationToken cancellation)
    {
        await _probing.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            return _isExclusive ??= await ProbeAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            _probing.Release();
        }
    }

    private async Task<bool> ProbeAsync(CancellationToken cancellation)
    {
        // Some servers create a missing bucket at the first write. A mistyped name must fail instead, as it does in a list.
        await store.ListAsync(ProbeFolder, cancellation).ConfigureAwait(false);

        string probe = $"{ProbeFolder}{Guid.NewGuid():N}";
        byte[] content = [0];
        Task<bool> first = store.TryCreateAsync(probe, content, cancellation);
        Task<bool> second = store.TryCreateAsync(probe, content, cancellation);
        bool[] created = await Task.WhenAll(first, second).ConfigureAwait(false);

        // A bucket that forbids deletes keeps the probe's one byte, and still takes backups.
        await store.DeleteAsync(probe, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return created.Contains(false);
    }
}
