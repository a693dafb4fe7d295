using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.Prefetching;
using ActorPhysics.Nodes.Replicas.Runtime;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Nodes.Replicas.Stores;

/// <summary>What a <see cref="NodeStore"/> needs of its machine. The simulator replaces all of it.</summary>
internal sealed record StorePorts
{
    private static readonly WorkThreads WriterThreads = new("store writes", maxThreads: 64);

    public static StorePorts Local { get; } = new();

    public StoreFiles Files { get; init; } = LocalStoreFiles.Instance;

    /// <summary>Null for the engine that the application references.</summary>
    public IStoreEngine? Engine { get; init; }

    public Func<Guid> NewId { get; init; } = Guid.NewGuid;

    /// <summary>Disposes without blocking the caller.</summary>
    public Action<IDisposable> DisposeLater { get; init; } = static closed => WriterThreads.Run(closed.Dispose);

    /// <summary>Runs work that can take minutes, once a task has ended.</summary>
    public Func<Task, Action, Task> RunAfter { get; init; } =
        static (earlier, work) =>
            earlier.ContinueWith(_ => work(), CancellationToken.None, TaskContinuationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Times the reads; null if nothing does.</summary>
    public DiskWaits? Waits { get; init; } = DiskWaits.OfProcess;

    /// <summary>Whether replicas should use their <see cref="Prefetcher"/> now.</summary>
    public Func<bool> IsDiskSlow { get; init; } = static () => DiskWaits.OfProcess.AreLong;

    public IBackgroundWorker Prefetchers { get; init; } = PrefetchThreads.Shared;

    /// <summary>Waits out the stalls of databases and makes their checkpoints, side by side.</summary>
    public IBackgroundWorker Writers { get; init; } = WriterThreads;

    /// <summary>Hears of each command and query how many rows it has read and written. Null unless somebody holds them to a budget.</summary>
    public Action<CommandKind?, long>? StepEnded { get; init; }

    /// <summary>How many bytes of changes are collected for one write to the engine.</summary>
    public long BatchBytes { get; init; } = 512 * 1024;
}
