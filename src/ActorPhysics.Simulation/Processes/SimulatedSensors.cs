using ActorPhysics.Client.Overload;
using ActorPhysics.Nodes.Fitness;

namespace ActorPhysics.Simulation.Processes;

/// <summary>Shows a process its machine's pauses and its disk. There is no thread pool to wait for.</summary>
internal sealed class SimulatedSensors(SimulatedNode node) : INodeSensors
{
    public TimeSpan Paused => node.PausedInAll;

    public WaitMeter? Waits => null;

    public bool TryProbeDisk(string? folder, Action ended)
    {
        TimeSpan latency = node.Cluster.Plan.Disk.SyncLatency * node.Condition.Slowness;
        node.Cluster.Events.Plan(node.Cluster.Events.Now + latency, () => node.Condition.Writes.Pass(ended));
        return true;
    }

    public void ProbePool(Action ran) => ran();
}
