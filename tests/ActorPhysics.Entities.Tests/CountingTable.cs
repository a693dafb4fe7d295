using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Machines.Stores;

namespace ActorPhysics.Entities.Tests;

/// <summary>Stands for the disk beneath a store, and counts its use.</summary>
internal sealed class CountingTable : IStoreTable, IStoreWriter
{
    private readonly StateStore _rows = new();

    public int RowsRead { get; set; }

    /// <summary>Lookups and scans, whatever they find.</summary>
    public int Reads { get; set; }

    public int RowsWritten { get; set; }

    /// <summary>How many changes the next write makes before it stalls; null if it does not.</summary>
    public int? StallsAfter { get; set; }

    public long BatchBytes => long.MaxValue;

    public byte[]? Get(ReadOnlySpan<byte> key)
    {
        Reads++;
        RowsRead++;
        return _rows.TryGet(key, out ReadOnlyMemory<byte> value) ? value.ToArray() : null;
    }

    public bool Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to, int maxEntries, List<StoreEntry> page)
    {
        Reads++;
        for (StoreCursor row = _rows.Scan(from, to); page.Count < maxEntries && row.MoveNext(); RowsRead++)
        {
            page.Add(new StoreEntry(row.Key.ToArray(), row.Value.ToArray()));
        }

        return page.Count == maxEntries;
    }

    public IStoreView Freeze(out IDisposable? lease) => throw new NotSupportedException();

    public void Write(Action<IStoreWriter> write) => write(this);

    public bool TryWrite(Action<IStoreWriter> write)
    {
        write(this);
        return StallsAfter is null;
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (TakesChange())
        {
            _rows.Put(key, value);
        }
    }

    public void Delete(ReadOnlySpan<byte> key)
    {
        if (TakesChange())
        {
            _rows.Delete(key);
        }
    }

    private bool TakesChange()
    {
        RowsWritten++;
        return StallsAfter is null || StallsAfter-- > 0;
    }
}
