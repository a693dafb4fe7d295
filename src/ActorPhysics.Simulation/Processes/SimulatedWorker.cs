using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Processes;

/// <summary>A process's thread for blocking work. A job runs in no time, after the disk's latency has passed.</summary>
/// <param name="isSerial">Whether jobs run in the order of their start, as on one thread.</param>
internal sealed class SimulatedWorker(NodeProcess process, bool isSerial) : IBackgroundWorker
{
    private WorldTime _lastDue;

    public DiskGate Gate { get; init; } = process.Node.Condition.Writes;

    public void Start(IBackgroundJob job, IEventLoop home)
    {
        SimulatedCluster cluster = process.Node.Cluster;
        WorldTime due = cluster.Events.Now + (cluster.Plan.Disk.SnapshotLatency * process.Node.Condition.Slowness);
        cluster.Events.Plan(_lastDue = isSerial ? WorldTime.Max(due, _lastDue) : due, () => Gate.Pass(() => Run(job, home)));
    }

    public void Rest()
    {
    }

    private void Run(IBackgroundJob job, IEventLoop home)
    {
        if (!process.IsAlive)
        {
            return;
        }

        try
        {
            job.Run();
        }
        catch (Exception fault) when (fault is IOException or InvalidDataException || SimulatedEngine.IsClosed(fault))
        {
            job.Failed(fault);
        }

        home.Post(job);
        process.Node.RequestTurn();
    }
}
