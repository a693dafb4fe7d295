using System.Runtime.CompilerServices;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Nodes.Replicas.Stores;

/// <summary>The folder and the memory that a node's replicas with <c>storage = disk</c> share (docs/design/disk-storage.md). Callable from any thread.</summary>
/// <param name="folder">Created when the first such replica starts.</param>
/// <param name="memoryBytes">Half is for the engine, and half for the log entries that replicas keep.</param>
internal sealed class NodeStore(string folder, long memoryBytes, StorePorts ports) : IStateHome, IDisposable
{
    private const long MinLogBytes = 256 * 1024;

    private static readonly Lazy<IStoreEngine?> Installed = new(() =>
        Type.GetType("ActorPhysics.RocksDb.RocksDbEngine, ActorPhysics.RocksDb") is { } type ? (IStoreEngine?)Activator.CreateInstance(type) : null);

    private readonly Lock _gate = new();
    private readonly HashSet<StateDatabase> _open = [];
    private readonly ConditionalWeakTable<IReplicatedStateMachine, StateDatabase> _byMachine = [];
    private volatile int _openCount;
    private Task _lastRewrite = Task.CompletedTask;
    private IDisposable? _lock;
    private bool _isDisposed;

    /// <summary>Why this process cannot keep state on disk; null if it can.</summary>
    public static string? Obstacle => Installed.Value is { } engine ? engine.Obstacle : "the application does not reference the package ActorPhysics.RocksDb";

    /// <summary>Whether the application has the engine's package, whose native library may still fail to load.</summary>
    public static bool IsReferenced => Installed.Value is not null;

    public IStoreEngine Engine => Ports.Engine ?? Installed.Value ?? throw new NotSupportedException(Obstacle);

    /// <summary>A test may replace them, for the replicas that open afterwards.</summary>
    public StorePorts Ports { get; set; } = ports;

    public StoreFiles Files => Ports.Files;

    public string Folder { get; } = Path.GetFullPath(folder);

    public long CacheBytes => memoryBytes / 2;

    /// <summary>How much log a replica applies between snapshots. It keeps twice that, because the log is trimmed one snapshot behind.</summary>
    public long LogBytesPerSnapshot => Math.Max(MinLogBytes, (memoryBytes - CacheBytes) / 2 / Math.Max(1, _openCount));

    private string WorkFolder => Path.Combine(Folder, "work");

    /// <summary>Locks the folder, and deletes the working files of earlier processes.</summary>
    /// <exception cref="IOException">Another process uses it, or it cannot be written.</exception>
    public void Claim()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (_lock is null)
            {
                Files.CreateFolder(Folder);
                _lock = Files.Lock(Path.Combine(Folder, "lock"));
                Files.TryDeleteFolder(WorkFolder);
            }

            Files.CreateFolder(WorkFolder);
        }
    }

    /// <summary>A path for a folder that need not outlive the process.</summary>
    public string NewWorkPath()
    {
        Claim();
        return Path.Combine(WorkFolder, Ports.NewId().ToString("N"));
    }

    /// <summary>Where a replica's checkpoints are.</summary>
    public string FolderOf(GroupId group, ReplicaId replica) => Checkpoint.ReplicaFolder(Folder, group, replica);

    /// <summary>Makes a machine on a database of its own.</summary>
    /// <param name="source">What the database begins with; null for nothing.</param>
    public IReplicatedStateMachine CreateMachine(StateMachineDefinition definition, GroupId group, Checkpoint? source)
    {
        var database = new StateDatabase(this, group, source);
        try
        {
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                _open.Add(database);
                _openCount = _open.Count;
            }

            IReplicatedStateMachine machine = definition.CreateOnStore!(database.Machine);
            _byMachine.Add(machine, database);
            return machine;
        }
        catch
        {
            database.Dispose();
            throw;
        }
    }

    public StateDatabase? DatabaseOf(IReplicatedStateMachine machine) => _byMachine.TryGetValue(machine, out StateDatabase? database) ? database : null;

    /// <summary>Rewrites one database at a time, on a thread of its own: it can take minutes.</summary>
    public Task RewriteAsync(IEmbeddedDatabase database)
    {
        lock (_gate)
        {
            return _lastRewrite = Ports.RunAfter(_lastRewrite, database.Rewrite);
        }
    }

    public void OnClosed(StateDatabase database)
    {
        lock (_gate)
        {
            _open.Remove(database);
            _openCount = _open.Count;
        }
    }

    /// <summary>Whether a file of the group has failed, so that all must be read in full before they are trusted again. It outlives the process.</summary>
    public bool IsSuspect(GroupId group) => Files.LengthOf(SuspectPath(group)) is not null;

    public void MarkSuspect(GroupId group) => StoreFiles.Attempt(() => Files.CreateFile(SuspectPath(group)).Dispose());

    public void ClearSuspect(GroupId group) => StoreFiles.Attempt(() => Files.DeleteFile(SuspectPath(group)));

    public void Delete(JournalStreamId replica) => Files.DeleteFolder(FolderOf(replica.Group, replica.Replica));

    public void Dispose()
    {
        StateDatabase[] open;
        lock (_gate)
        {
            _isDisposed = true;
            open = [.. _open];
        }

        Array.ForEach(open, database => database.Dispose());
        _lock?.Dispose();
    }

    private string SuspectPath(GroupId group) => Path.Combine(Folder, $"{group.Value}.suspect");
}
