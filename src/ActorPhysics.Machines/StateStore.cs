using ActorPhysics.Machines.Stores;
using ActorPhysics.Serialization.Inspection;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>
/// An ordered map of byte strings that holds all of a machine's state: in memory, or on disk in a group with <c>storage = disk</c>. Both behave alike.
/// Keys are ordered by their bytes. A range includes <c>from</c> and excludes <c>to</c>; an empty <c>to</c> is no bound. For one thread at a time.
/// </summary>
/// <seealso cref="StateMachineDefinition.OnStore"/>
public sealed class StateStore : IRevised
{
    public const int MaxKeyBytes = 1024 * 1024;
    public const int MaxValueBytes = 256 * 1024 * 1024;

    // About what a change takes in memory besides its key and value.
    private const int ChangeOverheadBytes = 96;

    // The more keys of a batch are neighbours, the cheaper the table takes them.
    private const int MinAddedBatchBytes = 2 * 1024 * 1024;

    // Null in memory.
    private readonly IStoreView? _disk;

    // Null in memory and in a fork, whose changes never reach the disk.
    private readonly IStoreTable? _table;
    private readonly IDisposable? _lease;

    // A fork has none, because other threads read it.
    private readonly DiskCache? _cache;

    // Changes that are not on disk.
    private CowTree<Change> _recent;
    private long _recentBytes;
    private long _period = 1;
    private bool _hasRecentDeletions;

    // New keys on their way to the disk, beneath _recent. They are written by themselves, so that keys which change again and again stay in memory.
    private AddedEntries? _added;

    // Those of the recent changes that were given to another thread.
    private FrozenChanges? _frozen;

    /// <summary>An empty store in memory.</summary>
    public StateStore() => _recent = new();

    internal StateStore(IStoreTable table, long count, long sizeBytes)
        : this()
    {
        _table = table;
        _disk = _cache = new DiskCache(table);
        Count = count;
        SizeBytes = sizeBytes;
    }

    private StateStore(StateStore origin)
    {
        _disk = origin._disk?.Freeze(out _lease);
        Hidden = origin.Hidden;
        _period = origin._period;
        (_recent, Count, SizeBytes) = (origin.AllChanges().Fork(), origin.Count, origin.SizeBytes);
    }

    public long Count { get; private set; }

    /// <summary>The total length of all keys and values.</summary>
    public long SizeBytes { get; private set; }

    /// <summary>About what the changes take that wait in memory for the disk.</summary>
    internal long WaitingBytes => _recentBytes + (_added?.SizeBytes ?? 0);

    internal long Revision { get; private set; }

    long IRevised.Revision => Revision;

    /// <summary>How many rows were looked up or scanned. With <see cref="Revision"/>, it gives the cost of a step.</summary>
    internal long RowsRead { get; set; }

    /// <summary>Rows that lookups and scans pass over, also those of a fork. The sizes and a capture include them.</summary>
    internal HiddenRows? Hidden { get; set; }

    /// <summary>Hears of each change after it is made. A fork has none.</summary>
    internal IRowObserver? Observer { get; set; }

    /// <summary>Reads what <see cref="Partition"/> or <see cref="Capture"/> wrote, and no further. <paramref name="each"/> gets every key with its value.</summary>
    /// <exception cref="InvalidDataException">The bytes are no such capture.</exception>
    public static void ReadPart(Stream part, Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> each)
    {
        ArgumentNullException.ThrowIfNull(part);
        ArgumentNullException.ThrowIfNull(each);
        StoreCapture.Read(part, each);
    }

    /// <param name="value">Stays valid when the store changes.</param>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlyMemory<byte> value)
    {
        byte[]? found = Find(key);
        value = found;
        return found is not null;
    }

    /// <exception cref="ArgumentOutOfRangeException">The key or the value is too long.</exception>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => PutOwned(key, value.ToArray());

    /// <summary>Returns false if the key was absent.</summary>
    public bool Delete(ReadOnlySpan<byte> key)
    {
        if (Find(key) is not { } former)
        {
            return false;
        }

        Remove(key, former.Length);
        return true;
    }

    /// <summary>Returns how many keys it deleted, and takes time in proportion to them.</summary>
    public long DeleteRange(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to)
    {
        long before = Count;
        Extract(static _ => true, from, to).Release();
        return before - Count;
    }

    /// <summary>The cursor is valid until the store changes, and no longer than the call into the machine.</summary>
    public StoreCursor Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to = default) => new(this, AllChanges(), _disk, from, to, Hidden);

    /// <summary>An independent copy, in constant time. Changes to the copy stay in memory.</summary>
    public StateStore Fork() => new(this);

    /// <summary>What the machine's <c>Capture</c> returns.</summary>
    public IStateCapture Capture() => new StoreCapture(new StateStore(this) { Hidden = null }, [], [], includes: null);

    /// <summary>Replaces all entries with captured ones.</summary>
    /// <exception cref="InvalidDataException">The bytes are no captured store.</exception>
    public void Restore(Stream snapshot)
    {
        Hidden = null;
        Observer = null;
        DeleteRange(default, default);
        Absorb(snapshot);
    }

    /// <summary>Removes the keys that move to another shard, and returns them for its <see cref="Absorb"/>.</summary>
    /// <param name="moves">A pure function of the key, asked about every key of the range.</param>
    public IStateCapture Partition(Func<ReadOnlySpan<byte>, bool> moves, ReadOnlySpan<byte> from = default, ReadOnlySpan<byte> to = default)
    {
        ArgumentNullException.ThrowIfNull(moves);
        return new StoreCapture(Extract(moves, from, to), from.ToArray(), to.ToArray(), moves);
    }

    /// <summary>Adds what <see cref="Partition"/> removed from another store.</summary>
    /// <exception cref="InvalidDataException">The bytes are no such part, or one of its keys is here already.</exception>
    public void Absorb(Stream part) => ReadPart(part, (key, value) =>
    {
        if (!PutOwned(key, value.ToArray()))
        {
            throw new InvalidDataException("A key of the part is in the store already.");
        }
    });

    /// <summary>As <see cref="TryGet"/>, for a large value that is needed briefly. One from the disk goes into memory of the caller's.</summary>
    internal bool TryRead(ReadOnlySpan<byte> key, Func<int, Memory<byte>> allocate, out ReadOnlyMemory<byte> value)
    {
        if (_disk is null || Hidden is not null || _recent.TryGet(key, out _))
        {
            return TryGet(key, out value);
        }

        RowsRead++;
        byte[]? added = _added?.Find(key);
        value = added;
        return added is not null || _disk.TryRead(key, allocate, out value);
    }

    /// <summary>
    /// Scans the front of a queue whose keys share their first byte. It ends before the keys that wait for the disk since <see cref="Add"/>, which
    /// another scan would first sort among the recent changes. Scan or fork nothing else while the cursor is in use.
    /// </summary>
    /// <param name="rest">Where <see cref="Scan"/> must go on; null if the cursor reaches the end of the queue.</param>
    internal StoreCursor ScanFront(ReadOnlySpan<byte> from, int expectedRows, out byte[]? rest)
    {
        rest = _added?.LowerBound(from);
        return new StoreCursor(this, _recent, _disk, from, rest ?? [checked((byte)(from[0] + 1))], Hidden, expectedRows);
    }

    /// <summary>Keeps the array itself. Returns whether the key is new.</summary>
    internal bool PutOwned(ReadOnlySpan<byte> key, byte[] value)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(key.Length, MaxKeyBytes, nameof(key));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value.Length, MaxValueBytes, nameof(value));
        ref Change change = ref _recent.FindOrAdd(key, out bool wasRecent);
        byte[]? former = change.Value;
        change = change with { Value = value };
        if (!wasRecent && (former = FindOlder(key)) is null)
        {
            change = new Change(value, NewIn: _period);
        }

        Count += former is null ? 1 : 0;
        SizeBytes += value.Length + (former is null ? key.Length : -former.Length);
        OnChanged(value.Length + (wasRecent ? -(former?.Length ?? 0) : key.Length + ChangeOverheadBytes));
        Observer?.OnChanged(key, former, value);
        return former is null;
    }

    /// <summary>As <see cref="Put"/>, for a key that the caller knows to be absent and within the limits. It reads nothing from disk.</summary>
    internal void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (_table is null || (_hasRecentDeletions && _recent.TryGet(key, out _)))
        {
            Put(key, value);
            return;
        }

        (_added ??= new()).Add(key, value);
        Count++;
        Revision++;
        SizeBytes += key.Length + value.Length;
        if (_added.SizeBytes >= MinAddedBatchBytes && _added.SizeBytes >= _table.BatchBytes)
        {
            WriteAdded();
            WriteIfFull();
        }

        Observer?.OnChanged(key, former: null, value.ToArray());
    }

    /// <summary>As <see cref="Delete"/>, for a key that the caller has just seen with a value of this length. It reads nothing from disk.</summary>
    internal void Remove(ReadOnlySpan<byte> key, int valueBytes)
    {
        byte[]? former = Observer is null ? null : FindAny(key);
        int recentBytes = key.Length + ChangeOverheadBytes;

        // Most rows of a queue leave before they reach the disk, which then never hears of them.
        if (_disk is null || (_recent.TryGet(key, out Change change) && change.NewIn == _period))
        {
            _recent.Remove(key);
            recentBytes = -(recentBytes + valueBytes);
        }
        else
        {
            _recent.Set(key, default);
            _hasRecentDeletions = true;
        }

        Count--;
        SizeBytes -= key.Length + valueBytes;
        OnChanged(recentBytes);
        Observer?.OnChanged(key, former, value: null);
    }

    /// <summary>Removes the matching keys of a range, and returns a fork from before that.</summary>
    internal StateStore Extract(Func<ReadOnlySpan<byte>, bool> matches, ReadOnlySpan<byte> from, ReadOnlySpan<byte> to)
    {
        StateStore before = Fork();
        for (StoreCursor cursor = before.Scan(from, to); cursor.MoveNext();)
        {
            if (matches(cursor.Key))
            {
                Remove(cursor.Key, cursor.Value.Length);
            }
        }

        return before;
    }

    /// <summary>Passes the recent changes to the table on disk, unless that would block.</summary>
    internal void WriteBatch()
    {
        DropWritten();
        WriteAdded();
        _period++;
        if (_table is not null && _recent.Count > 0 && _table.TryWrite(CopyRecentTo))
        {
            ClearRecent(written: _recent);
        }
    }

    /// <summary>All changes that wait, for another thread to write; null if there are none.</summary>
    internal FrozenChanges? FreezeChanges()
    {
        _frozen = AllChanges().Count == 0 ? null : new FrozenChanges(_recent.Fork());
        _period++;
        return _frozen;
    }

    /// <summary>Ends a fork before the garbage collector does.</summary>
    internal void Release() => _lease?.Dispose();

    /// <summary>As <see cref="Scan"/>, with the <see cref="Hidden"/> rows.</summary>
    internal StoreCursor ScanAll(ReadOnlySpan<byte> from) => new(this, AllChanges(), _disk, from, to: default, hidden: null);

    /// <summary>The value of a key, even of a <see cref="Hidden"/> one; null if there is none.</summary>
    internal byte[]? FindAny(ReadOnlySpan<byte> key)
    {
        RowsRead++;
        return _recent.TryGet(key, out Change recent) ? recent.Value : FindOlder(key);
    }

    private byte[]? Find(ReadOnlySpan<byte> key) => FindAny(key) is { } value && Hidden?.Contains(key) != true ? value : null;

    private byte[]? FindOlder(ReadOnlySpan<byte> key) => _added?.Find(key) ?? _disk?.Get(key);

    private void CopyRecentTo(IStoreWriter writer) => FrozenChanges.Copy(_recent, writer);

    /// <summary>Forgets the frozen changes once they are on disk, and keeps those that were made since.</summary>
    private void DropWritten()
    {
        if (_frozen is not { AreWritten: true } written)
        {
            return;
        }

        CowTree<Change> all = _recent;
        ClearRecent(written.Changes);
        for (CowTreeCursor<Change> change = all.Scan(default); change.MoveNext();)
        {
            byte[]? value = change.Value.Value;
            if (!written.Contains(change.Key, value))
            {
                _recent.Set(change.Key, change.Value);
                _recentBytes += change.Key.Length + (value?.Length ?? 0) + ChangeOverheadBytes;
                _hasRecentDeletions |= value is null;
            }
        }
    }

    private void ClearRecent(CowTree<Change> written)
    {
        for (CowTreeCursor<Change> change = written.Scan(default); change.MoveNext();)
        {
            _cache!.OnWritten(change.Key, change.Value.Value);
        }

        _recent = new();
        _recentBytes = 0;
        _hasRecentDeletions = false;
        _frozen = null;
    }

    private void WriteAdded()
    {
        if (_added is not { } added)
        {
            return;
        }

        if (_table!.TryWrite(writer => added.CopyTo(writer.Put)))
        {
            added.CopyTo(_cache!.OnAdded);
            _added = null;
            added.Release();
        }
        else
        {
            MergeAdded(mayBeOnDisk: true);
        }
    }

    private void WriteIfFull()
    {
        if (_table is null || _recentBytes < _table.BatchBytes)
        {
            return;
        }

        WriteBatch();

        // A table that would block asks for far larger batches. Only a restore or a single huge step fills one, and must wait to bound its memory.
        if (_recent.Count > 0 && _recentBytes >= _table.BatchBytes)
        {
            _table.Write(CopyRecentTo);
            ClearRecent(written: _recent);
        }
    }

    /// <summary>Moves the added keys among the recent changes, for a reader that needs all of them in one tree.</summary>
    private CowTree<Change> AllChanges()
    {
        if (_added is not null)
        {
            MergeAdded(mayBeOnDisk: false);
        }

        return _recent;
    }

    private void MergeAdded(bool mayBeOnDisk)
    {
        _added!.CopyTo((key, value) =>
        {
            ref Change change = ref _recent.FindOrAdd(key, out bool isChanged);
            change = new Change(isChanged ? change.Value : value.ToArray(), NewIn: mayBeOnDisk ? 0 : _period);
            if (change.Value is null && !mayBeOnDisk)
            {
                _recent.Remove(key);
                _recentBytes -= key.Length + ChangeOverheadBytes;
            }
            else if (!isChanged)
            {
                _recentBytes += key.Length + value.Length + ChangeOverheadBytes;
            }
        });
        _added.Release();
        _added = null;
    }

    private void OnChanged(int bytes)
    {
        Revision++;
        _recentBytes += bytes;
        WriteIfFull();
    }
}
