using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Machines.Stores;

namespace ActorPhysics.Entities.Tests;

/// <summary>Stands for the disk beneath a store, and counts the rows that are read from it.</summary>
internal sealed class CountingTable : IStoreTable, IStoreWriter
{
    private readonly StateStore _rows = new();

    public int RowsRead { get; set; }

    public long BatchBytes => long.MaxValue;

    public byte[]? Get(ReadOnlySpan<byte> key)
    {
        RowsRead++;
        return _rows.TryGet(key, out ReadOnlyMemory<byte> value) ? value.ToArray() : null;
    }

    public bool Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to, int maxEntries, List<StoreEntry> page)
    {
        for (StoreCursor row = _rows.Scan(from, to); page.Count < maxEntries && row.MoveNext(); RowsRead++)
        {
            page.Add(new StoreEntry(row.Key.ToArray(), row.Value.ToArray()));
        }

        return page.Count == maxEntries;
    }

    public IStoreView Freeze(out IDisposable? lease) => throw new NotSupportedException();

    public void Write(Action<IStoreWriter> write) => write(this);

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => _rows.Put(key, value);

    public void Delete(ReadOnlySpan<byte> key) => _rows.Delete(key);
}
