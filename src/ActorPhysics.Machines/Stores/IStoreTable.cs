using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Machines.Stores;

[Experimental("APINTERNAL")]
public readonly record struct StoreEntry(byte[] Key, byte[] Value);

/// <summary>Ordered entries on disk, beneath the recent writes of a <see cref="StateStore"/>.</summary>
internal interface IStoreView
{
    byte[]? Get(ReadOnlySpan<byte> key);

    /// <summary>As <see cref="Get"/>. It may put the value into memory from <paramref name="allocate"/>, which gets the length.</summary>
    bool TryRead(ReadOnlySpan<byte> key, Func<int, Memory<byte>> allocate, out ReadOnlyMemory<byte> value)
    {
        byte[]? found = Get(key);
        value = found;
        return found is not null;
    }

    /// <summary>Adds the first entries of a range to <paramref name="page"/>; fewer if they are large. Returns whether more may follow.</summary>
    /// <param name="to">Exclusive; empty for no bound.</param>
    bool Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to, int maxEntries, List<StoreEntry> page);

    /// <summary>The entries as they are now, readable from any thread.</summary>
    /// <param name="lease">Keeps them readable until it is disposed or collected.</param>
    IStoreView Freeze(out IDisposable? lease);
}

/// <summary>The current entries, which only the replica's own store changes.</summary>
internal interface IStoreTable : IStoreView
{
    /// <summary>How many bytes of changes should be collected for one write.</summary>
    long BatchBytes { get; }

    /// <param name="write">Makes the changes, fastest in the order of their keys. They are not atomic: after a failure the table is unusable.</param>
    void Write(Action<IStoreWriter> write);

    /// <summary>Returns false if <see cref="Write"/> would block. It may have made some of the changes, so the store must keep them all.</summary>
    bool TryWrite(Action<IStoreWriter> write)
    {
        Write(write);
        return true;
    }
}

/// <summary>Valid during one <see cref="IStoreTable.Write"/>. It copies what it is given.</summary>
[Experimental("APINTERNAL")]
public interface IStoreWriter
{
    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    void Delete(ReadOnlySpan<byte> key);
}
