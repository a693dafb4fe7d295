using ActorPhysics.Client.Overload;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Machines.Stores;

namespace ActorPhysics.Nodes.Fitness;

/// <summary>The sensors of the real machine, which all nodes of a process share.</summary>
internal sealed class MachineSensors : INodeSensors
{
    private readonly Lazy<PauseMeter> _pauses = new(() => new PauseMeter());

    public static MachineSensors OfProcess { get; } = new();

    public TimeSpan Paused => _pauses.Value.Total;

    public WaitMeter Waits => WaitMeter.OfProcess;

    public bool TryProbeDisk(string? folder, Action ended) => !string.IsNullOrEmpty(folder) && ExtraThread.TryStart("disk probe", () =>
    {
        Attempt(() => Directory.SetLastWriteTimeUtc(folder, DateTime.UtcNow));
        Attempt(() => FileSync.SyncFolder(folder));
        ended();
    });

    public void ProbePool(Action ran) => ThreadPool.UnsafeQueueUserWorkItem(static ran => ran(), ran, preferLocal: false);

    private static void Attempt(Action step)
    {
        try
        {
            step();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or OutOfMemoryException)
        {
            // The probe asks only whether the disk answers. The journal reports errors, and only a folder's owner may set its time.
        }
    }
}
