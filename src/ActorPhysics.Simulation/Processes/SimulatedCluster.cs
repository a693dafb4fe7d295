using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Simulation.Effects;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Network;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Processes;

/// <summary>The machines of a run and the network between them. Each machine runs the shipped <see cref="NodeCore"/>.</summary>
internal sealed class SimulatedCluster : IDisposable
{
    private const ulong OutsidePurpose = 10;

    private readonly SimulatedNode[] _nodes;
    private readonly WireTrip? _wire;
    private readonly Func<GroupId, SimulatedGroup?> _groupOf;

    public SimulatedCluster(IClusterRun run, EventQueue events, SimulationPlan plan, SeededRandom random, ITraceWriter? trace, Func<GroupId, SimulatedGroup?> groupOf)
    {
        (Run, Events, Plan, Trace, _groupOf) = (run, events, plan, trace, groupOf);
        _wire = plan.Network.Encodes ? new WireTrip() : null;
        Network = new SimulatedNetwork(events, plan.Network, random.Fork(), plan.Group.AllNodes, _wire is null ? null : Encode, Deliver) { Carried = trace is null ? null : trace.Carried };
        _nodes = [.. Enumerable.Range(0, plan.Group.AllNodes).Select(index => new SimulatedNode(this, index, plan.Clocks[index], random.Fork()))];
        Links = new NodeLinks(events, _nodes, Network);
        Outside = new OutsideWorld(events, SeededRandom.For(plan.Seed, OutsidePurpose), group => groupOf(group)?.Observatory);
    }

    public IClusterRun Run { get; }
    public EventQueue Events { get; }
    public SimulationPlan Plan { get; }
    public ITraceWriter? Trace { get; }
    public SimulatedNetwork Network { get; }
    public NodeLinks Links { get; }
    public IReadOnlyList<SimulatedNode> Nodes => _nodes;

    /// <summary>Receives the effects of commands.</summary>
    public OutsideWorld Outside { get; }

    /// <summary>Empty unless the cluster starts from a backup.</summary>
    public SimulatedRestoreFolder RestoreFolder { get; } = new();

    /// <summary>The result of every command that a replica has answered, whoever asked.</summary>
    public Dictionary<(GroupId Group, LogIndex Index, EntryOrdinal Ordinal), byte[]> Results { get; } = [];

    /// <summary>Added before the first node starts.</summary>
    public List<IReplicaWatcher> Watchers { get; } = [];

    public SimulatedNode this[NodeId node] => _nodes[(int)node.Value - 1];

    public IReplicaWatcher? WatcherOf(GroupId group) => Watchers.Find(watcher => watcher.Watches(group));

    public void Send(SimulatedNode from, NodeId to, LineMessage message)
    {
        _wire?.AddsLaterField = from.Version == ProcessVersion.Later;
        Network.Send(from.Index, this[to].Index, message, from.Stall);
    }

    /// <summary>Carries something to the process that runs on a node now, and hands it over in a turn of that process.</summary>
    public void Post(SimulatedNode from, SimulatedNode to, Action<NodeProcess> arrive)
    {
        if (to.Process is { } receiver)
        {
            Network.Post(from.Index, to.Index, from.Stall, () => receiver.Act(() => arrive(receiver)));
        }
    }

    /// <summary>Frees what the running nodes have registered with the .NET runtime.</summary>
    public void Dispose() => Array.ForEach(_nodes, node => node.Process?.Dispose());

    private LineMessage Encode(int to, LineMessage message) =>
        _wire!.Carry(message, _nodes[to].Find(message.Envelope.Group)?.Actor?.Configurations ?? ConfigurationTrail.Of(_groupOf(message.Envelope.Group)!.Founding));

    private void Deliver(int from, int to, LineMessage message) => _nodes[to].Deliver(message, _nodes[from].Node);
}
