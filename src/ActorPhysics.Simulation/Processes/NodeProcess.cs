using System.IO.Pipelines;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Effects;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Simulation.Effects;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces.Entities;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Handshake;

namespace ActorPhysics.Simulation.Processes;

/// <summary>One run of the shipped node on a simulated machine: the third host. It supplies the ports and has no logic of its own.</summary>
internal sealed class NodeProcess : IReplicaFactory, IResourceMeter, IEffectCarrier, IRandomSource, IDisposable
{
    private const long Plenty = 1L << 40;

    // Small, so that most reads reach the engine.
    private const long StoreBatchBytes = 1024;

    // A writer that waited for its reader would stop the simulation's only thread.
    private static readonly PipeOptions UnboundedPipe = new(readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0, useSynchronizationContext: false);

    private readonly SeededRandom _random;
    private readonly SimulatedJournal _journal;

    public NodeProcess(SimulatedNode node, SeededRandom random)
    {
        SimulatedCluster cluster = node.Cluster;
        (Node, _random) = (node, random);
        Loop = new SimulatedLoop(node.Clock, node);
        Loop.BeginTurn();
        _journal = new SimulatedJournal(node.Condition, cluster.Events, cluster.Plan.Disk, random.Fork(), node.RequestTurn);
        Time = new SimulatedTime(cluster.Events, node.Clock, (delay, work) => cluster.Events.Plan(cluster.Events.Now + delay, () => Act(work)));
        Network = new ProcessNetwork(this);

        NodeOptions options = cluster.Run.SettingsOf(node);
        var pool = new SimulatedWorker(this, isSerial: false);
        var ports = new NodePorts(Loop, Loop, new SimulatedWorker(this, isSerial: true), Network, this, node.Disk.OpenRegistry(), Time, new ProcessLog(node))
        {
            Random = this,
            Clock = new NodeClock(Time, () => node.Clock.Now, NodeClock.JumpPatience),
            NewIdentity = () => NextBits() | 1,
            Pool = pool,
            DigestWorker = pool,
            StartExport = work => pool.Start(new BlockingJob(work, static _ => { }), Loop),
            ExportPipe = UnboundedPipe,
            RestoreFolderAt = _ => cluster.RestoreFolder,
            Resources = this,
            Sensors = new SimulatedSensors(node),
            StoreFolder = "/store",
            Store = new StorePorts
            {
                Files = node.Disk.Files,
                Engine = new SimulatedEngine(node.Disk.Files),
                NewId = () => new Guid([.. BitConverter.GetBytes(NextBits()), .. BitConverter.GetBytes(NextBits())]),
                DisposeLater = closed => pool.Start(new BlockingJob(closed.Dispose, static _ => { }), Loop),
                BatchBytes = StoreBatchBytes,
                RunAfter = static (ended, work) =>
                {
                    work();
                    return ended;
                },
                Waits = null,
                IsDiskSlow = () => node.Condition.Slowness > 1 || node.Condition.Reads.Hangs,
                Prefetchers = new SimulatedWorker(this, isSerial: false) { Gate = node.Condition.Reads },
                Writers = pool,
            },
            Effects = (this, [EmittingMachine.Destination]),
        };
        ports = cluster.Watchers.Aggregate(ports, (adjusted, watcher) => watcher.Adjust(node, adjusted));
        Entities = cluster.Run.Entities is { } entities ? new EntityPorts(entities, this, random.Fork()) : null;
        ports = Entities?.AddTo(ports, options) ?? ports;
        var local = new LocalNode(GroupPlan.ClusterOf(options.Cluster), node.Node, new ProcessRun(NextBits() | 1), "simulated", VersionRange.Supported);
        Core = new NodeCore(options, local, Entities?.Machines ?? cluster.Run.Machines, new EffectDeliverers(), new EffectDeliverers(), ports);
    }

    public SimulatedNode Node { get; }
    public NodeCore Core { get; }
    public SimulatedLoop Loop { get; }
    public ProcessNetwork Network { get; }
    public EntityPorts? Entities { get; }

    public BirthRecorder Births { get; } = new();
    public TimeProvider Time { get; }
    public bool IsAlive => Node.Process == this;

    /// <summary>Whether an orderly stop has finished waiting for its calls.</summary>
    public bool HasDrainedCalls { get; set; }

    long IResourceMeter.MaxHeapBytes => Plenty;
    long IResourceMeter.HeapBytes => 0;

    /// <summary>Recovers the node's replicas and starts it.</summary>
    public void Start()
    {
        Node.Cluster.Run.Prepare(Core);
        foreach ((GroupOrigin origin, ReplicaId replica) in Core.Replicas.Residents.ToArray())
        {
            HostedGroup group = Core.Replicas.Create(origin, replica);
            try
            {
                group.Load();
                Core.Replicas.Add(group);
            }
            catch (Exception fault) when (fault is not OutOfMemoryException)
            {
                SimulatedReplica failed = Node.ReplicaOf(origin, replica);
                failed.Group.Observatory.ProductFault(failed.Subject, fault);
                Core.Replicas.LeaveOut(origin.Id, replica, fault.Message);
            }
        }

        Core.Start(since: null);
    }

    /// <summary>Does something in a turn of this process: later if it is paused, never if it dies before.</summary>
    public void Act(Action act)
    {
        if (IsAlive)
        {
            Node.Act(act);
        }
    }

    /// <summary>What the replica has not made durable is lost, as in a crash.</summary>
    public void Close(JournalStreamId stream)
    {
        _journal.Unmount(stream);
        Node.Disk.Of(stream).Crash(_random);
    }

    /// <summary>The process dies.</summary>
    public void Crash()
    {
        _journal.Close();
        foreach (JournalStreamId stream in _journal.Streams)
        {
            Close(stream);
        }

        Network.Reset();
        Dispose();
        Node.Disk.Files.Crash(_random);
    }

    public void Dispose() => Core.Dispose();

    public ulong NextBits() => _random.NextBits();

    public HostedGroup Create(NodeCore node, GroupOrigin origin, ReplicaSettings settings) =>
        new WatchedGroup(this, origin, Node.Cluster.Run.GroupOf(origin).Adjust(settings, Node));

    public ReplicaStorage Open(JournalStreamId replica)
    {
        SimulatedDisk disk = Node.Disk.Of(replica);
        _journal.Mount(replica, disk);
        return new ReplicaStorage(Node.Version == ProcessVersion.Later ? new LaterJournal(_journal) : _journal, disk.Snapshots, BirthRecorder.HasRun(Core, replica));
    }

    ReplicaStorage IReplicaFactory.Open(JournalStreamId replica)
    {
        ReplicaStorage storage = Open(replica);
        return storage with { Journal = new BlockingJournal(storage.Journal, Node.Disk.Of(replica), Node.Condition, _random, Node.JournalFailed) };
    }

    public void Open(NodeCore node, AttachedReplica replica)
    {
        ReplicaStorage storage = Open(replica.Stream);
        IReplicaWatcher? watcher = Node.Cluster.WatcherOf(replica.Id);
        watcher?.Opened(Node, replica);
        replica.OnEnded = fault =>
        {
            if (fault is JournalFaultException)
            {
                Node.JournalFailed();
            }
            else if (fault is not null)
            {
                watcher?.Failed(Node, fault);
            }
        };
        replica.Attach(Loop, storage.Journal, storage.Snapshots);
    }

    void IEffectCarrier.Carry(EffectDelivery delivery, Action<DeliveryResult> ended) =>
        Node.Cluster.Outside.Carry(Node.Find(delivery.Token.Group)!, delivery, result => Act(() => ended(result)));

    long IResourceMeter.MeasureLiveBytes(long quotaBytes) => 0;

    long IResourceMeter.FreeDiskBytes(string? folder) => Node.Condition.IsFull ? 0 : Plenty;

    void IResourceMeter.Released(long bytes)
    {
        // Memory is not simulated.
    }
}
