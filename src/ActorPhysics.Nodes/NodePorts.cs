using System.IO.Pipelines;
using System.Security.Cryptography;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Machines.Effects;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Backup.Export;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Bft;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Nodes.Fitness;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Nodes.Replicas.Runtime;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Nodes.Scrubbing;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes;

/// <summary>What a host supplies to the <see cref="NodeCore"/>: scheduling, transport and storage. The core reaches the world in no other way; the optional ports default to the real machine.</summary>
/// <param name="Loop">The core lives on it. Other loops of the node share its thread, or are paused while it works.</param>
/// <param name="ConfigLoop">The config actor's loop.</param>
/// <param name="Worker">Runs blocking work.</param>
internal sealed record NodePorts(
    IEventLoop Loop,
    IEventLoop ConfigLoop,
    IBackgroundWorker Worker,
    INodeNetwork Network,
    IReplicaFactory Replicas,
    ReplicaRegistry Registry,
    TimeProvider Time,
    ILogger Logger)
{
    public IRandomSource Random { get; init; } = new SystemRandomSource();

    public NodeClock Clock { get; init; } = new(Time);

    /// <summary>Runs reads that must not wait behind <see cref="Worker"/>, in any order.</summary>
    public IBackgroundWorker Pool { get; init; } = new WorkThreads("log pages", maxThreads: 1);

    /// <summary>Hashes states; null for a thread of the node's own.</summary>
    public IBackgroundWorker? DigestWorker { get; init; }

    /// <summary>Serializes a state for a backup. The work blocks while <see cref="ExportPipe"/> is full.</summary>
    public Action<Action> StartExport { get; init; } = static work => new Thread(work.Invoke) { IsBackground = true, Name = "backup" }.Start();

    public PipeOptions ExportPipe { get; init; } = StateExport.Buffering;

    /// <summary>Opens <see cref="ClusterSettings.RestoreFrom"/>.</summary>
    public Func<string, RestoreFolder> RestoreFolderAt { get; init; } = static path => new RestoreFolder(path);

    public IResourceMeter Resources { get; init; } = new ResourceMeter();

    public INodeSensors Sensors { get; init; } = MachineSensors.OfProcess;

    /// <summary>Takes the place of the registered and configured deliverers, if set.</summary>
    public (IEffectCarrier Carrier, string[] Destinations)? Effects { get; init; }

    /// <summary>Where the node's data lies; null if it is on a database server.</summary>
    public string? DataFolder { get; init; }

    /// <summary>The Akka.Persistence plugin that stores the log; null in the standalone host.</summary>
    public string? JournalPlugin { get; init; }

    /// <summary>Null if a database holds the journal, and decides when deleted rows leave its files.</summary>
    public Func<IJournalScrub>? ScrubJournal { get; init; }

    /// <summary>Deletes the files that a repair has set aside, at the given age. Returns as <see cref="IJournalScrub.Advance"/>.</summary>
    public Func<TimeSpan, string?>? ScrubDamagedFiles { get; init; }

    /// <summary>The default of <c>store.dir</c>; null if the node has no local files.</summary>
    public string? StoreFolder { get; init; }

    public StorePorts Store { get; init; } = StorePorts.Local;

    /// <summary>Never 0; callable from any thread. From the operating system, so that two copies of a virtual machine draw different ones.</summary>
    public Func<ulong> NewIdentity { get; init; } = static () => Math.Max(1, BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));

    /// <summary>This node's keys in a group that signs its votes. Throws <see cref="ArgumentException"/> if they cannot be used.</summary>
    public Func<NodeOptions, GroupSettings, MemberKeys> Keys { get; init; } = MemberKeys.Load;

    /// <summary>The bounds of causal replicas that no setting changes. The simulator lowers them, so that small runs reach them.</summary>
    public CausalOptions CausalBounds { get; init; } = new();

    /// <summary>Reads <see cref="NodeStatus.ClusterSplit"/>; null without Akka.Cluster.</summary>
    public Func<string>? ClusterSplit { get; init; }

    /// <summary>Why the host cannot serve, whatever its replicas say; the result is null while it can.</summary>
    public Func<string?>? HostProblem { get; init; }

    /// <summary>Whether the host's actors have taken messages that are not stored yet.</summary>
    public Func<bool>? HasToldMessages { get; init; }

    public Deployment Deployment { get; init; }

    /// <inheritdoc cref="FailureLog.Listener"/>
    public Action<ReportedFailure>? OnFailure { get; init; }

    /// <inheritdoc cref="EffectCarrier.Watch"/>
    public Func<EffectDelivery, CancellationTokenSource, TimeSpan, IDisposable>? WatchAttempt { get; init; }

    /// <summary>Called once, on the loop, when the node first meets an entity. Null in a host without entities.</summary>
    public IEntityHost? Entities { get; init; }

    /// <summary>Whether the node or its application has used entities. Until then, a status must not create their runtime.</summary>
    public Func<bool>? UsesEntities { get; init; }
}

internal interface IEntityHost
{
    IEntityRuntime Attach(NodeCore node);

    /// <summary>Logs where the entities lie. Call it before the node starts.</summary>
    /// <exception cref="NodeStartException">Their space cannot be created.</exception>
    void AnnounceStorage(NodeCore node);

    /// <summary>Begins to look for work that ends the process, until the result is disposed of. Call it before any replica runs.</summary>
    IDisposable? WatchCrashes(NodeCore node);

    /// <summary>The answer to <see cref="RequestKind.CrashEvidence"/>.</summary>
    byte[] ExchangeEvidence(Wire.Protos.Entities.CrashEvidence theirs);

    /// <inheritdoc cref="ErasureReader"/>
    ByteString ReadErasures(BackupSections backup, ulong after);
}

/// <summary>Runs entities beside the shards that this node leads. It lies above the node, because it needs a client. Used on the loop.</summary>
internal interface IEntityRuntime
{
    /// <inheritdoc cref="NodeStatus.Application"/>
    string Build { get; }

    /// <summary>Whether the node only waits for calls that outlive their leaders, and then stops.</summary>
    bool DeclinesLeaders { get; }

    /// <summary>Begins no more calls, and lets the running ones end. It takes a few seconds more than <c>effects.drain-timeout</c> at most.</summary>
    Task DrainCallsAsync();

    /// <summary>A replica of a shard applied something, or its role changed.</summary>
    void OnReplicaMoved(ReplicaActor replica);

    /// <summary>The result reads the replica's store, which may fail.</summary>
    IShardCalls CallsOf(ReplicaActor replica);

    /// <summary>The answer to <see cref="RequestKind.EntitySchemas"/>.</summary>
    byte[] EncodeSchemas();

    /// <summary>The answer to <see cref="RequestKind.EntityActivity"/>.</summary>
    byte[] EncodeActivity();

    void OnConsumersReported(Wire.Protos.Entities.ReadActivity report);

    /// <summary>The consumers and projections that have stalled, and the work that is set aside.</summary>
    /// <param name="showsData">Whether the asker may see ids and the texts of errors.</param>
    IEnumerable<NodeProblem> FindStalls(bool showsData);

    /// <summary>Takes a call, or returns why not. Called on the replica's loop.</summary>
    RequestRefusal? Accept(HostedGroup group, in ClientRequest request, RequestToken token);
}

/// <summary>The links to other nodes. Used on the loop.</summary>
internal interface INodeNetwork
{
    /// <summary>The peers that should have a link beside Akka.Remote.</summary>
    IEnumerable<(NodeId Peer, bool IsUp)> DirectLinks => [];

    bool IsConnected(NodeId node);

    /// <summary>Adds a peer, or changes its address.</summary>
    /// <exception cref="TransportConfigurationException">The address cannot be used.</exception>
    void AddPeer(ClusterNodeStatus node);

    /// <summary>Stops dialling a peer, and frees its address. A network without addresses has nothing to do.</summary>
    void RemovePeer(NodeId node)
    {
    }

    /// <summary>Whether a node may be looked for at an address that is perhaps another's. That is harmless if the handshake checks who answers.</summary>
    bool MayTry(string address) => true;

    /// <summary>The host passes the response to <see cref="NodeRequests.OnResponse"/>.</summary>
    SendResult TrySend(NodeId node, in ClientRequest request);

    /// <summary>Sends a report to a node that is not connected, and may not know this one yet. See <see cref="IReportRoad.TrySend"/>.</summary>
    bool TryIntroduce(NodeId node, string address, byte[] report, TimeSpan timeout, Action<PeerAnswer> answer);
}

/// <summary>Creates replicas on the host's storage.</summary>
internal interface IReplicaFactory
{
    /// <summary>Whether other nodes may store their replicas in the same place, so that two with one id would collide.</summary>
    bool MayShareStorage => false;

    /// <summary>Whether the journal is in memory. Only crash-stop groups may use it, because all other replicas acknowledge writes as durable.</summary>
    bool IsVolatile => false;

    /// <summary>A hash of the snapshot store's settings; 0 where snapshots always lie beside the journal.</summary>
    uint SnapshotStore => 0;

    /// <summary>Before a replica that lost its journal is recovered again.</summary>
    TimeSpan RestartPause => TimeSpan.FromSeconds(2);

    /// <summary>Reads and starts nothing yet. Callable from any thread.</summary>
    HostedGroup Create(NodeCore node, GroupOrigin origin, ReplicaSettings settings);

    /// <summary>Opens a replica's data for blocking use off the loop. Write only while the replica does not run.</summary>
    ReplicaStorage Open(JournalStreamId replica);

    /// <summary>Opens the storage of a replica, and then calls <see cref="AttachedReplica.Attach"/>. Used on the loop.</summary>
    void Open(NodeCore node, AttachedReplica replica);
}

/// <summary>One replica's journal and snapshots. The journal can be replayed once.</summary>
/// <param name="HasRun">Whether the replica is known to have run on this node, whatever the journal holds.</param>
/// <param name="IsForeign">Whether another node wrote last, which can happen in a shared database.</param>
internal sealed record ReplicaStorage(IJournal Journal, ISnapshotStore Snapshots, bool HasRun, bool IsForeign = false, Action? Close = null) : IDisposable
{
    public void Dispose() => Close?.Invoke();
}
