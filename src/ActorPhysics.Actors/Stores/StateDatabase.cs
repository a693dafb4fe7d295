using System.Collections.Immutable;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Replicas.Prefetching;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Actors.Stores;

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

    private readonly NodeStore _node;
    private readonly GroupId _group;
    private readonly string _folder;
    private readonly IEmbeddedDatabase _database;
    private readonly StateStore[] _tables;
    private readonly Lock _closing = new();

    // The immutable files of the last checkpoint, which the next one need not read.
    private volatile Dictionary<string, CheckpointFile> _measured;
    private PendingCheckpoint? _pending;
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

    /// <summary>Passes the changes that wait in memory to the database.</summary>
    public void WriteChanges() => Array.ForEach(_tables, table => table.WriteBatch());

    /// <summary>Drops deleted and replaced values from the files, except those that a fork still reads. Earlier checkpoints keep their files.</summary>
    public Task RewriteAsync() => _node.RewriteAsync(_database);

    /// <inheritdoc cref="IEmbeddedDatabase.WatchPins"/>
    public Func<bool> WatchForks() => _database.WatchPins();

    /// <summary>Fixes the contents of the next checkpoint. Later changes wait in memory until its files exist.</summary>
    public PendingCheckpoint BeginCheckpoint()
    {
        _pending?.CreateFiles();
        WriteChanges();
        string folder = $"{_folder}-{_node.Ports.NewId():N}";
        return _pending = new PendingCheckpoint(this, folder, [.. _tables.Select(table => new TableSize(table.Count, table.SizeBytes))]);
    }

    /// <summary>
    /// If many changes wait for a checkpoint, has its files created at once, off the loop. More changes would make the loop itself wait for that.
    /// </summary>
    /// <returns>False if changes may go on. Otherwise <paramref name="then"/> runs when they may.</returns>
    public bool TryHurryCheckpoint(IEventLoop loop, ILoopWork then)
    {
        if (_pending is not { HoldsWrites: true } pending || Machine.WaitingBytes < _node.LogBytesPerSnapshot / 2)
        {
            return false;
        }

        _node.Ports.Prefetchers.Start(new BlockingJob(pending.CreateFiles, _ => then.RunOnLoop()), loop);
        return true;
    }

    /// <summary>Disposes without blocking.</summary>
    public void Close() => _node.Ports.DisposeLater(this);

    public void Dispose()
    {
        lock (_closing)
        {
            _database.Dispose();
            Files.TryDeleteFolder(_folder);
        }

        _node.OnClosed(this);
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
    internal sealed class PendingCheckpoint(StateDatabase owner, string folder, ImmutableArray<TableSize> tables) : IDisposable
    {
        private readonly Lock _gate = new();
        private volatile bool _holdsWrites = true;
        private string? _failure;

        public bool HoldsWrites => _holdsWrites;

        /// <summary>The worker usually does this. If too many changes wait for it, the replica does.</summary>
        public void CreateFiles()
        {
            lock (_gate)
            {
                if (_holdsWrites)
                {
                    _failure = StoreFiles.Attempt(() => owner.Sound.Checkpoint(folder));
                    _holdsWrites = false;
                }
            }
        }

        /// <param name="writeState">Writes what is not in the database.</param>
        public Checkpoint Complete(Action<Stream> writeState)
        {
            CreateFiles();
            if (_failure is not null)
            {
                throw new IOException(_failure);
            }

            owner.Files.WriteDurably(Path.Combine(folder, Checkpoint.StateFile), writeState);
            return new Checkpoint(folder, new CheckpointManifest(owner._node.Ports.NewId(), tables, owner.Measure(folder)));
        }

        /// <summary>Deletes the files, unless a snapshot has taken them.</summary>
        public void Dispose()
        {
            lock (_gate)
            {
                _holdsWrites = false;
            }

            owner.Files.TryDeleteFolder(folder);
        }
    }

    private sealed class Table(StateDatabase owner, byte number, IDisposable? pin) : IStoreTable
    {
        public long BatchBytes => owner._pending is { HoldsWrites: true } ? owner._node.LogBytesPerSnapshot * 2 : owner._node.Ports.BatchBytes;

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
            owner._pending?.CreateFiles();
            if (StoreFiles.Attempt(() => owner.Sound.Write(number, write)) is { } failure)
            {
                throw owner.Fail(failure);
            }
        }
    }
}
