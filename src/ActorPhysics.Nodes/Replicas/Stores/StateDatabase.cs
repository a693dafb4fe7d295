using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.Prefetching;

namespace ActorPhysics.Nodes.Replicas.Stores;

/// <summary>
/// The working copy of one replicated state on disk. It is never opened twice: each recovery makes a new one from the newest checkpoint, and the
/// log is applied to that. After a failed read or write every call fails, which stops the replica.
/// </summary>
internal sealed class StateDatabase : IDisposable
{
    public const int TableCount = 3;
    public const string Usable = "StoreUsable";

    // More than a file takes for an entry besides its key and value.
    private const int EntryOverheadBytes = 32;

    // How far one run of entries may take the changes beyond the size at which the replica stops applying.
    private const long MaxRunBytes = 32 * 1024 * 1024;

    private readonly NodeStore _node;
    private readonly GroupId _group;
    private readonly string _folder;
    private readonly IEmbeddedDatabase _database;
    private readonly StateStore[] _tables;
    private readonly Lock _closing = new();

    // The immutable files of the last checkpoint, which the next one need not read.
    private volatile Dictionary<string, CheckpointFile> _measured;
    private volatile PendingCheckpoint? _checkpoint;
    private DeferredWork? _deferred;

    // The database has refused a write, and nobody has been asked yet to wait for it.
    private bool _isStalled;
    private volatile InvariantViolationException? _fault;

    public StateDatabase(NodeStore node, GroupId group, Checkpoint? source)
    {
        (_node, _group, _folder) = (node, group, node.NewWorkPath());
        _measured = ImmutableFilesOf(source?.Manifest.Files ?? []);
        try
        {
            Files.CreateFolder(_folder);
            foreach (CheckpointFile file in source?.Manifest.Files.Where(file => file.Name != Checkpoint.StateFile) ?? [])
            {
                Action<string, string> take = _measured.ContainsKey(file.Name) ? Files.ShareFile : Files.CopyFile;
                take(source!.PathOf(file.Name), Path.Combine(_folder, file.Name));
            }

            _database = node.Engine.Open(_folder, isNew: source is null, node.CacheBytes);
        }
        catch (IOException fault)
        {
            Suspect(fault.Message);
            Files.TryDeleteFolder(_folder);
            throw;
        }

        ImmutableArray<TableSize> sizes = source?.Manifest.Tables ?? [.. new TableSize[TableCount]];
        _tables = [.. sizes.Select((size, number) => new StateStore(new Table(this, (byte)number, pin: null), size.Count, size.SizeBytes))];
    }

    public StateStore Machine => _tables[0];

    /// <summary>The range that is on its way to another shard.</summary>
    public StateStore Outgoing => _tables[1];

    /// <summary>What has arrived of a range from another shard.</summary>
    public StateStore Incoming => _tables[2];

    /// <summary>The most that the present entries need in files.</summary>
    public long LiveBytes => _tables.Sum(table => table.SizeBytes + (table.Count * EntryOverheadBytes));

    /// <summary>The size of the last checkpoint's table files.</summary>
    public long FileBytes => _measured.Values.Sum(file => file.LengthBytes);

    /// <summary>The names of the last checkpoint's table files.</summary>
    public IReadOnlyCollection<string> TableFiles => _measured.Keys;

    private StoreFiles Files => _node.Files;

    private IEmbeddedDatabase Sound => _fault is { } fault ? throw fault : _database;

    private bool HoldsWrites => _isStalled || _deferred is { IsPending: true };

    private long MaxWaitingBytes => _node.LogBytesPerSnapshot / 2;

    /// <summary>Passes the changes that wait in memory to the database, unless that would block.</summary>
    public void WriteChanges() => Array.ForEach(_tables, table => table.WriteBatch());

    /// <summary>Drops deleted and replaced values from the files, except those that a fork still reads. Earlier checkpoints keep their files.</summary>
    public Task RewriteAsync() => _node.RewriteAsync(_database);

    /// <inheritdoc cref="IEmbeddedDatabase.WatchPins"/>
    public Func<bool> WatchForks() => _database.WatchPins();

    /// <summary>Fixes the contents of the next checkpoint. Later changes wait in memory until its files exist.</summary>
    public PendingCheckpoint BeginCheckpoint()
    {
        WriteChanges();
        DeferChanges();
        string folder = $"{_folder}-{_node.Ports.NewId():N}";
        return _checkpoint = new PendingCheckpoint(this, folder, [.. _tables.Select(table => new TableSize(table.Count, table.SizeBytes))]);
    }

    /// <summary>Waits off the loop if the database has stalled, or if many changes wait for a checkpoint.</summary>
    /// <returns>False if changes may go on. Otherwise <paramref name="then"/> runs when they may.</returns>
    public bool TryAwaitWrites(IEventLoop loop, ILoopWork then)
    {
        if (!_isStalled && (!HoldsWrites || _tables.Sum(static table => table.WaitingBytes) < MaxWaitingBytes))
        {
            return false;
        }

        if (_isStalled)
        {
            DeferChanges();
        }

        AwaitOffLoop(_deferred!, loop, then);
        return true;
    }

    /// <summary>Disposes without blocking.</summary>
    public void Close() => _node.Ports.DisposeLater(this);

    public void Dispose()
    {
        lock (_closing)
        {
            _database.Dispose();
            _checkpoint?.DisposeUnlessTaken();
            Files.TryDeleteFolder(_folder);
        }

        _node.OnClosed(this);
    }

    /// <summary>A failure shows at the next use of the database.</summary>
    private void AwaitOffLoop(DeferredWork work, IEventLoop loop, ILoopWork then) =>
        _node.Ports.Writers.Start(new BlockingJob(work.Finish, _ => then.RunOnLoop()), loop);

    private DeferredWork Defer(Action work) => _deferred = new DeferredWork(_deferred, work);

    private void DeferChanges()
    {
        _isStalled = false;
        foreach ((int number, StateStore table) in _tables.Index())
        {
            if (table.FreezeChanges() is { } changes)
            {
                Defer(() => WriteBlocking(() => changes.WriteBy(write => Sound.Write((byte)number, write))));
            }
        }
    }

    private void WriteBlocking(Action write)
    {
        if (StoreFiles.Attempt(write) is { } failure)
        {
            throw Fail(failure);
        }
    }

    private Dictionary<string, CheckpointFile> ImmutableFilesOf(ImmutableArray<CheckpointFile> files) =>
        files.Where(file => _node.Engine.IsImmutable(file.Name)).ToDictionary(file => file.Name, StringComparer.Ordinal);

    private ImmutableArray<CheckpointFile> Measure(string folder)
    {
        bool isSuspect = _node.IsSuspect(_group);
        ImmutableArray<CheckpointFile> files =
        [
            .. Files.FilesIn(folder).Order(StringComparer.Ordinal).Select(path =>
                !_measured.TryGetValue(Path.GetFileName(path), out CheckpointFile known) ? Files.Measure(path)
                : !isSuspect || Files.Measure(path) == known ? known
                : throw Fail($"{known.Name} is damaged")),
        ];
        if (isSuspect && _fault is null)
        {
            _node.ClearSuspect(_group);
        }

        _measured = ImmutableFilesOf(files);
        return files;
    }

    private InvariantViolationException Fail(string reason)
    {
        Suspect(reason);
        return _fault ??= new InvariantViolationException(
            Usable, $"the state on disk has failed: {reason}. The replica reopens it from its last checkpoint, or repairs itself from its peers");
    }

    /// <summary>A full disk harms no file of a checkpoint, and reading them all would delay every attempt to reopen.</summary>
    private void Suspect(string failure)
    {
        if (!StoreFiles.IsLackOfRoom(failure))
        {
            _node.MarkSuspect(_group);
        }
    }

    /// <summary>A checkpoint whose contents are fixed.</summary>
    internal sealed class PendingCheckpoint : IDisposable
    {
        private readonly StateDatabase _owner;
        private readonly string _folder;
        private readonly ImmutableArray<TableSize> _tables;
        private readonly DeferredWork _creation;
        private string? _failure;
        private bool _isTaken;

        public PendingCheckpoint(StateDatabase owner, string folder, ImmutableArray<TableSize> tables)
        {
            _owner = owner;
            _folder = folder;
            _tables = tables;
            _creation = owner.Defer(() => _failure = StoreFiles.Attempt(() => owner.Sound.Checkpoint(folder)));
        }

        /// <summary>Does the part of <see cref="Complete"/> that a stall of the database holds up, on a thread that no other replica needs.</summary>
        public void CreateFiles(IEventLoop loop, Action then) =>
            _owner._node.Ports.Writers.Start(new BlockingJob(_creation.Finish, _ => then()), loop);

        /// <param name="writeState">Writes what is not in the database.</param>
        public Checkpoint Complete(Action<Stream> writeState)
        {
            ObjectDisposedException.ThrowIf(Interlocked.Exchange(ref _isTaken, true), this);
            _creation.Finish();
            if (_failure is not null)
            {
                throw new IOException(_failure);
            }

            _owner.Files.WriteDurably(Path.Combine(_folder, Checkpoint.StateFile), writeState);
            return new Checkpoint(_folder, new CheckpointManifest(_owner._node.Ports.NewId(), _tables, _owner.Measure(_folder)));
        }

        /// <summary>The loop of a stopped replica may never pass the checkpoint on to the worker.</summary>
        public void DisposeUnlessTaken()
        {
            if (!Interlocked.Exchange(ref _isTaken, true))
            {
                Dispose();
            }
        }

        /// <summary>Deletes the files, unless a snapshot has taken them.</summary>
        public void Dispose()
        {
            _creation.Cancel();
            _owner.Files.TryDeleteFolder(_folder);
        }
    }

    private sealed class Table(StateDatabase owner, byte number, IDisposable? pin) : IStoreTable
    {
        public long BatchBytes => owner.HoldsWrites ? owner.MaxWaitingBytes + MaxRunBytes : owner._node.Ports.BatchBytes;

        public byte[]? Get(ReadOnlySpan<byte> key)
        {
            try
            {
                using DiskWaits.Reading? timed = owner._node.Ports.Waits?.Begin();
                return owner.Sound.Get(pin, number, key);
            }
            catch (IOException fault)
            {
                throw owner.Fail(fault.Message);
            }
        }

        public bool TryRead(ReadOnlySpan<byte> key, Func<int, Memory<byte>> allocate, out ReadOnlyMemory<byte> value)
        {
            try
            {
                using DiskWaits.Reading? timed = owner._node.Ports.Waits?.Begin();
                return owner.Sound.TryRead(pin, number, key, allocate, out value);
            }
            catch (IOException fault)
            {
                throw owner.Fail(fault.Message);
            }
        }

        public bool Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to, int maxEntries, List<StoreEntry> page)
        {
            try
            {
                // A backup or a digest scans a fork, and no loop waits for that.
                using DiskWaits.Reading? timed = pin is null || PrefetchThreads.IsCurrent ? owner._node.Ports.Waits?.Begin() : null;
                return owner.Sound.Scan(pin, number, from, to, maxEntries, page);
            }
            catch (IOException fault)
            {
                throw owner.Fail(fault.Message);
            }
        }

        public IStoreView Freeze(out IDisposable? lease)
        {
            lease = pin is null ? owner._database.Pin() : null;
            return lease is null ? this : new Table(owner, number, lease);
        }

        public void Write(Action<IStoreWriter> write)
        {
            owner._deferred?.Finish();
            owner.WriteBlocking(() => owner.Sound.Write(number, write));
            owner._isStalled = false;
        }

        public bool TryWrite(Action<IStoreWriter> write)
        {
            IEmbeddedDatabase database = owner.Sound;
            if (owner.HoldsWrites)
            {
                return false;
            }

            string? failure = StoreFiles.Attempt(() => owner._isStalled = !database.TryWrite(number, write));
            return failure is null ? !owner._isStalled : throw owner.Fail(failure);
        }
    }
}
