using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Machines.Stores;

/// <summary>The embedded database that the package ActorPhysics.RocksDb supplies.</summary>
[Experimental("APINTERNAL")]
public interface IStoreEngine
{
    /// <summary>Why it cannot run in this process; null if it can.</summary>
    string? Obstacle { get; }

    /// <summary>Whether a file never changes once it is in a checkpoint, so that databases and checkpoints may share it.</summary>
    bool IsImmutable(string fileName);

    /// <param name="cacheBytes">For the caches and write buffers of all databases in the process. The first call decides.</param>
    IEmbeddedDatabase Open(string folder, bool isNew, long cacheBytes);
}

/// <summary>
/// Ordered tables, of which only checkpoints are durable. Callable from any thread. A failure is an <see cref="IOException"/>, and use after disposal an
/// <see cref="ObjectDisposedException"/>.
/// </summary>
[Experimental("APINTERNAL")]
public interface IEmbeddedDatabase : IDisposable
{
    /// <summary>Pins the present contents for reading, until the result is disposed or collected.</summary>
    IDisposable Pin();

    /// <summary>The result says whether any of the present pins still keeps old values in the files.</summary>
    Func<bool> WatchPins();

    /// <param name="pin">From <see cref="Pin"/>; null for the present contents.</param>
    byte[]? Get(IDisposable? pin, byte table, ReadOnlySpan<byte> key);

    /// <inheritdoc cref="IStoreView.TryRead"/>
    bool TryRead(IDisposable? pin, byte table, ReadOnlySpan<byte> key, Func<int, Memory<byte>> allocate, out ReadOnlyMemory<byte> value)
    {
        byte[]? found = Get(pin, table, key);
        value = found;
        return found is not null;
    }

    /// <inheritdoc cref="IStoreView.Scan"/>
    bool Scan(IDisposable? pin, byte table, ReadOnlySpan<byte> from, ReadOnlySpan<byte> to, int maxEntries, List<StoreEntry> page);

    /// <summary>Blocks while the database stalls its writers.</summary>
    /// <param name="write">Makes the changes, fastest in the order of their keys. They are not atomic: after a failure the table is unusable.</param>
    void Write(byte table, Action<IStoreWriter> write);

    /// <summary>As <see cref="Write"/>, but returns false instead of waiting out a stall. It may then have made some of the changes.</summary>
    bool TryWrite(byte table, Action<IStoreWriter> write)
    {
        Write(table, write);
        return true;
    }

    /// <summary>Makes a new folder of fsynced files that opens as a database with the present contents.</summary>
    void Checkpoint(string folder);

    /// <summary>
    /// Rewrites all files without the deleted and replaced values that no pin holds. It blocks, and other calls go on. A failure shows at the next write.
    /// Disposal ends it early, and after that it does nothing.
    /// </summary>
    void Rewrite();
}
