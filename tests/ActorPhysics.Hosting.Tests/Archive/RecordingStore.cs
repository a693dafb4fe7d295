using System.Collections.Concurrent;
using ActorPhysics.Nodes.Backup.Stores;

namespace ActorPhysics.Hosting.Tests.Archive;

/// <summary>A store in a folder that notes its reads. It has only the members that every store must have.</summary>
internal sealed class RecordingStore(string path) : IArchiveStore
{
    private readonly IArchiveStore _store = ArchiveStores.Open(path);

    public ConcurrentQueue<string> Reads { get; } = new();

    /// <summary>It then refuses writes until the next deletion.</summary>
    public bool IsFull { get; set; }

    public string Location => path;

    public Task<bool> TryCreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        IsFull ? Task.FromException<bool>(new IOException("It is full.")) : _store.TryCreateAsync(name, content, cancellation);

    public Task<byte[]?> ReadAsync(string name, CancellationToken cancellation)
    {
        Reads.Enqueue(name);
        return _store.ReadAsync(name, cancellation);
    }

    public Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellation) => _store.ListAsync(folder, cancellation);

    public Task DeleteAsync(string name, CancellationToken cancellation)
    {
        IsFull = false;
        return _store.DeleteAsync(name, cancellation);
    }

    public void Dispose() => _store.Dispose();
}
