using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using ActorPhysics.Machines.Stores;

namespace ActorPhysics.RocksDb;

/// <summary>One RocksDB database. The first byte of a key is the number of its table.</summary>
internal sealed unsafe class RocksDatabase(nint database, nint readLatest, nint writeOptions, nint writeAtOnce, Action onClosed) : IEmbeddedDatabase
{
    private const int MaxPageBytes = 512 * 1024;
    private const int ShortKeyBytes = 128;

    // RocksDB's kForceOptimized: the last level is rewritten too, except for the files that this compaction has made.
    private const byte RewritesLastLevel = 3;

    // Every native call holds it for reading, so that none runs on a closed database. Finalizers use it too, so it is never disposed.
    private readonly ReaderWriterLockSlim _gate = new(LockRecursionPolicy.SupportsRecursion);

    // Each with a number, since a handle may be used again.
    private readonly ConcurrentDictionary<nint, long> _snapshots = [];
    private long _lastSnapshot;
    private nint _database = database;

    public IDisposable Pin()
    {
        using var use = new Use(this, null);
        nint snapshot = Native.CreateSnapshot(_database);
        _snapshots[snapshot] = Interlocked.Increment(ref _lastSnapshot);
        return new Snapshot(this, snapshot);
    }

    public Func<bool> WatchPins()
    {
        long last = Interlocked.Read(ref _lastSnapshot);
        return () => _snapshots.Values.Any(number => number <= last);
    }

    public byte[]? Get(IDisposable? pin, byte table, ReadOnlySpan<byte> key) =>
        TryRead(pin, table, key, static length => GC.AllocateUninitializedArray<byte>(length), out ReadOnlyMemory<byte> value)
        && MemoryMarshal.TryGetArray(value, out ArraySegment<byte> whole)
            ? whole.Array
            : null;

    public bool TryRead(IDisposable? pin, byte table, ReadOnlySpan<byte> key, Func<int, Memory<byte>> allocate, out ReadOnlyMemory<byte> value)
    {
        using var use = new Use(this, pin);
        ReadOnlySpan<byte> stored = KeyOf(table, key, stackalloc byte[ShortKeyBytes]);
        nint options = pin is null ? readLatest : use.NewReadOptions(), error = 0;
        nint found = Native.GetPinned(_database, options, stored, (nuint)stored.Length, ref error);
        try
        {
            Native.Check(error);
            value = found == 0 ? default : CopyOf(found, allocate);
            return found != 0;
        }
        finally
        {
            Native.PinnablesliceDestroy(found);
            if (pin is not null)
            {
                Native.ReadoptionsDestroy(options);
            }
        }
    }

    public bool Scan(IDisposable? pin, byte table, ReadOnlySpan<byte> from, ReadOnlySpan<byte> to, int maxEntries, List<StoreEntry> page)
    {
        using var use = new Use(this, pin);
        ReadOnlySpan<byte> start = KeyOf(table, from, stackalloc byte[ShortKeyBytes]);
        ReadOnlySpan<byte> end = KeyOf(to.IsEmpty ? (byte)(table + 1) : table, to, stackalloc byte[ShortKeyBytes]);
        if (start.SequenceCompareTo(end) >= 0)
        {
            return false;
        }

        fixed (byte* bound = end)
        {
            nint options = use.NewReadOptions();
            Native.ReadoptionsSetIterateUpperBound(options, bound, (nuint)end.Length);
            nint iterator = Native.CreateIterator(_database, options);
            try
            {
                Native.IterSeek(iterator, start, (nuint)start.Length);
                return ReadPage(iterator, maxEntries, page);
            }
            finally
            {
                Native.IterDestroy(iterator);
                Native.ReadoptionsDestroy(options);
            }
        }
    }

    public void Write(byte table, Action<IStoreWriter> write)
    {
        if (!TryWrite(writeOptions, table, write))
        {
            throw new IOException("RocksDB: a write was left incomplete");
        }
    }

    public bool TryWrite(byte table, Action<IStoreWriter> write) => TryWrite(writeAtOnce, table, write);

    public void Checkpoint(string folder)
    {
        using var use = new Use(this, null);
        SmallFiles.MergeIfDue(_database);
        nint error = 0;
        nint checkpoint = Native.CheckpointObjectCreate(_database, ref error);
        Native.Check(error);

        // Zero: the write buffers are always flushed first.
        Native.CheckpointCreate(checkpoint, folder, logBytesForFlush: 0, ref error);
        Native.CheckpointObjectDestroy(checkpoint);
        Native.Check(error);
    }

    public void Rewrite() => IfOpen(static open =>
    {
        nint options = Native.CompactoptionsCreate();
        Native.CompactoptionsSetBottommostLevelCompaction(options, RewritesLastLevel);
        Native.CompactRangeOpt(open, options, from: null, 0, to: null, 0);
        Native.CompactoptionsDestroy(options);
    });

    public void Dispose()
    {
        // A rewrite holds the gate until it ends.
        IfOpen(Native.DisableManualCompaction);
        _gate.EnterWriteLock();
        try
        {
            if (_database != 0)
            {
                foreach (nint snapshot in _snapshots.Keys)
                {
                    Release(snapshot);
                }

                Native.Close(_database);
                _database = 0;
                onClosed();
            }
        }
        finally
        {
            _gate.ExitWriteLock();
        }
    }

    private static ReadOnlySpan<byte> KeyOf(byte table, ReadOnlySpan<byte> key, Span<byte> room)
    {
        Span<byte> stored = key.Length < room.Length ? room[..(key.Length + 1)] : new byte[key.Length + 1];
        stored[0] = table;
        key.CopyTo(stored[1..]);
        return stored;
    }

    private static Memory<byte> CopyOf(nint slice, Func<int, Memory<byte>> allocate)
    {
        var bytes = new ReadOnlySpan<byte>(Native.PinnablesliceValue(slice, out nuint length), (int)length);
        Memory<byte> copy = allocate(bytes.Length);
        bytes.CopyTo(copy.Span);
        return copy;
    }

    private static bool ReadPage(nint iterator, int maxEntries, List<StoreEntry> page)
    {
        for (long bytes = 0; Native.IterValid(iterator) != 0; Native.IterNext(iterator))
        {
            var key = new ReadOnlySpan<byte>(Native.IterKey(iterator, out nuint keyBytes), (int)keyBytes);
            var value = new ReadOnlySpan<byte>(Native.IterValue(iterator, out nuint valueBytes), (int)valueBytes);
            page.Add(new StoreEntry(key[1..].ToArray(), value.ToArray()));
            bytes += key.Length + value.Length;
            if (page.Count >= maxEntries || bytes >= MaxPageBytes)
            {
                return true;
            }
        }

        // An iterator that has failed looks like one at its end.
        nint error = 0;
        Native.IterGetError(iterator, ref error);
        Native.Check(error);
        return false;
    }

    private bool TryWrite(nint options, byte table, Action<IStoreWriter> write)
    {
        using var use = new Use(this, null);
        using var writer = new Writer(_database, options, table);
        write(writer);
        writer.Flush();
        return !writer.HasStalled;
    }

    private void IfOpen(Action<nint> call)
    {
        _gate.EnterReadLock();
        try
        {
            if (_database != 0)
            {
                call(_database);
            }
        }
        finally
        {
            _gate.ExitReadLock();
        }
    }

    private void Release(nint snapshot)
    {
        _gate.EnterReadLock();
        if (_snapshots.TryRemove(snapshot, out _))
        {
            Native.ReleaseSnapshot(_database, snapshot);
        }

        _gate.ExitReadLock();
    }

    /// <summary>Keeps the database and a snapshot open during a call.</summary>
    private readonly ref struct Use
    {
        private readonly RocksDatabase _owner;
        private readonly Snapshot? _snapshot;

        public Use(RocksDatabase owner, IDisposable? pin)
        {
            (_owner, _snapshot) = (owner, (Snapshot?)pin);
            bool isHeld = false;
            _snapshot?.DangerousAddRef(ref isHeld);
            owner._gate.EnterReadLock();
            if (owner._database == 0)
            {
                Dispose();
                throw new ObjectDisposedException(objectName: null, "The replica has closed this state.");
            }
        }

        public nint NewReadOptions()
        {
            nint options = Native.ReadoptionsCreate();
            Native.ReadoptionsSetSnapshot(options, _snapshot?.DangerousGetHandle() ?? 0);
            return options;
        }

        public void Dispose()
        {
            _owner._gate.ExitReadLock();
            _snapshot?.DangerousRelease();
        }
    }

    /// <summary>Passes changes on in small batches, which stay in the processor's cache and reuse their memory.</summary>
    private sealed class Writer(nint database, nint options, byte table) : IStoreWriter, IDisposable
    {
        private const int BatchBytes = 32 * 1024;

        private readonly nint _batch = Native.WritebatchCreate();
        private readonly byte[] _room = new byte[ShortKeyBytes];
        private long _bytes;

        /// <summary>From then on it drops the changes.</summary>
        public bool HasStalled { get; private set; }

        public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
        {
            ReadOnlySpan<byte> stored = KeyOf(table, key, _room);
            Native.WritebatchPut(_batch, stored, (nuint)stored.Length, value, (nuint)value.Length);
            OnAdded(stored.Length + value.Length);
        }

        public void Delete(ReadOnlySpan<byte> key)
        {
            ReadOnlySpan<byte> stored = KeyOf(table, key, _room);
            Native.WritebatchDelete(_batch, stored, (nuint)stored.Length);
            OnAdded(stored.Length);
        }

        public void Flush()
        {
            nint error = 0;
            if (!HasStalled)
            {
                Native.Write(database, options, _batch, ref error);
            }

            // The C API gives a status only as text.
            if (MemoryMarshal.CreateReadOnlySpanFromNullTerminated((byte*)error).StartsWith("Result incomplete"u8))
            {
                HasStalled = true;
                Native.Free(error);
            }
            else
            {
                Native.Check(error);
            }

            Native.WritebatchClear(_batch);
            _bytes = 0;
        }

        public void Dispose() => Native.WritebatchDestroy(_batch);

        private void OnAdded(int bytes)
        {
            _bytes += bytes;
            if (_bytes >= BatchBytes)
            {
                Flush();
            }
        }
    }

    private sealed class Snapshot : SafeHandle
    {
        private readonly RocksDatabase _owner;

        public Snapshot(RocksDatabase owner, nint snapshot)
            : base(snapshot, ownsHandle: true) => _owner = owner;

        public override bool IsInvalid => handle == 0;

        protected override bool ReleaseHandle()
        {
            _owner.Release(handle);
            return true;
        }
    }
}
