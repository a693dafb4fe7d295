namespace ActorPhysics.Machines.Stores;

/// <summary>
/// A copy of the last rows on disk of one <em>kind</em>, which is the keys with one first byte.
/// It grows backwards until it has all of a small kind.
/// Invariant: it has exactly the disk's rows from its start to the end of the kind.
/// </summary>
internal sealed class KnownTail(byte kind)
{
    private const int MaxBytes = 128 * 1024;
    private const int RowOverheadBytes = 96;

    // An attempt to extend the copy reads at most so many rows, and follows at least so many reads from the disk.
    private const int MaxRowsRead = 512;
    private const int MinPatience = 256;
    private const int MaxPatience = 64 * 1024;

    private readonly byte[] _end = kind == byte.MaxValue ? [] : [(byte)(kind + 1)];
    private CowTree<byte[]> _rows = new();

    // Null while nothing is known.
    private byte[]? _start;
    private long _bytes;
    private int _patience = MinPatience;
    private int _diskReads;

    /// <summary>Whether the copy reaches back to this key. Where it often does not, it is extended.</summary>
    public bool TryCover(IStoreView disk, ReadOnlySpan<byte> key) =>
        Covers(key) || (++_diskReads >= _patience && TryExtend(disk, key));

    public bool Covers(ReadOnlySpan<byte> key) => _start is not null && key.SequenceCompareTo(_start) >= 0;

    /// <summary>Whether a range that begins in this kind also ends in it.</summary>
    public bool Contains(ReadOnlySpan<byte> to) => _end is [] || (!to.IsEmpty && to.SequenceCompareTo(_end) <= 0);

    public byte[]? Get(ReadOnlySpan<byte> key) => _rows.TryGet(key, out byte[] value) ? value : null;

    /// <inheritdoc cref="IStoreView.Scan"/>
    public bool Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to, int maxEntries, List<StoreEntry> page)
    {
        CowTreeCursor<byte[]> row = _rows.Scan(from);
        while (page.Count < maxEntries && row.MoveNext() && (to.IsEmpty || row.Key.SequenceCompareTo(to) < 0))
        {
            page.Add(new StoreEntry(row.Key.ToArray(), row.Value));
        }

        return page.Count == maxEntries;
    }

    /// <param name="key">Must be covered.</param>
    /// <param name="value">Null for a deletion.</param>
    public void OnWritten(ReadOnlySpan<byte> key, byte[]? value)
    {
        _bytes += BytesOf(key, value) - BytesOf(key, Get(key));
        if (value is null)
        {
            _rows.Remove(key);
        }
        else if (_bytes <= MaxBytes)
        {
            _rows.Set(key, value);
        }
        else
        {
            _rows = new();
            _start = null;
            _bytes = 0;

            // A kind that has just been large leaves many deletions, which an attempt would have to pass.
            _patience = MaxPatience;
        }
    }

    private static long BytesOf(ReadOnlySpan<byte> key, byte[]? value) =>
        value is null ? 0 : (long)RowOverheadBytes + key.Length + value.Length;

    private bool TryExtend(IStoreView disk, ReadOnlySpan<byte> key)
    {
        _diskReads = 0;
        List<StoreEntry> rows = [];
        bool hasMore = disk.Scan(key, _start ?? _end, MaxRowsRead, rows);
        long bytes = _bytes + rows.Sum(static row => BytesOf(row.Key, row.Value));
        if (hasMore || bytes > MaxBytes)
        {
            _patience = Math.Min(4 * _patience, MaxPatience);
            return false;
        }

        rows.ForEach(row => _rows.Set(row.Key, row.Value));
        _start = key.ToArray();
        _bytes = bytes;
        _patience = MinPatience;
        return true;
    }
}
