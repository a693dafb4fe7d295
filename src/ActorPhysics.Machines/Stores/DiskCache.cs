namespace ActorPhysics.Machines.Stores;

/// <summary>
/// What a store remembers of its table on disk. Most of its lookups are for absent keys, in kinds that have few rows.
/// Invariant: it agrees with the table on every key that does not wait in the store. See docs/design/disk-storage.md.
/// </summary>
internal sealed class DiskCache(IStoreTable table) : IStoreView
{
    // A store that is never read needs neither.
    private RecentReads? _reads;
    private KnownTail?[]? _tails;

    public byte[]? Get(ReadOnlySpan<byte> key)
    {
        KnownTail? tail = TailOf(key);
        if (tail?.Covers(key) == true)
        {
            return tail.Get(key);
        }

        _reads ??= new RecentReads();
        if (!_reads.TryGet(key, out byte[]? value))
        {
            value = tail?.TryCover(table, key) == true ? tail.Get(key) : table.Get(key);
            _reads.Add(key, value);
        }

        return value;
    }

    /// <summary>Such values are large, so none is kept.</summary>
    public bool TryRead(ReadOnlySpan<byte> key, Func<int, Memory<byte>> allocate, out ReadOnlyMemory<byte> value) =>
        table.TryRead(key, allocate, out value);

    public bool Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to, int maxEntries, List<StoreEntry> page) =>
        TailOf(from) is { } tail && tail.Contains(to) && tail.TryCover(table, from)
            ? tail.Scan(from, to, maxEntries, page)
            : table.Scan(from, to, maxEntries, page);

    public IStoreView Freeze(out IDisposable? lease) => table.Freeze(out lease);

    /// <summary>Call it for each change that has reached the table, before the store forgets it.</summary>
    /// <param name="value">Null for a deletion.</param>
    public void OnWritten(ReadOnlySpan<byte> key, byte[]? value)
    {
        if (_reads?.TryGet(key, out _) == true)
        {
            _reads.Add(key, value);
        }

        FindCovering(key)?.OnWritten(key, value);
    }

    /// <summary>As <see cref="OnWritten"/>. It copies the value only if it keeps it.</summary>
    public void OnAdded(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (_reads?.TryGet(key, out _) == true || FindCovering(key) is not null)
        {
            OnWritten(key, value.ToArray());
        }
    }

    private KnownTail? FindCovering(ReadOnlySpan<byte> key) =>
        !key.IsEmpty && _tails?[key[0]] is { } tail && tail.Covers(key) ? tail : null;

    private KnownTail? TailOf(ReadOnlySpan<byte> key) =>
        key.IsEmpty ? null : (_tails ??= new KnownTail?[byte.MaxValue + 1])[key[0]] ??= new KnownTail(key[0]);
}
