using ActorPhysics.Actors.Bft;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.Bft;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosting.Bft;

/// <summary>This node's member of a Byzantine group. It connects a <see cref="BftDriver"/> to the node, and starts a new one when the host's journal comes back.</summary>
internal sealed partial class HostedBftMember : IAttachedReplica, IBftHost, ITimerTarget
{
    private const int RequestOverheadBytes = 1024;
    private static readonly TimeSpan RestartPause = TimeSpan.FromSeconds(2);

    private readonly NodeCore _node;
    private readonly SigningKey _key;
    private readonly BirthRecorder _births = new();
    private string _lastWarning = "";
    private PoisonCheck? _poison;

    /// <exception cref="NodeStartException">The keys or the machine cannot be used.</exception>
    public HostedBftMember(NodeCore node, GroupSettings group)
    {
        (_node, Name, Stream) = (node, group.Name, new JournalStreamId(group.Id, GroupFounding.ReplicaOn(node.Id)));
        try
        {
            (Keys, _key) = (GroupKeys.Load(group.PublicKeys!), SigningKey.Load(group.SigningKey!));
            Machine = node.Catalog.Find(group.Machine, keys: null, out string? complaint) ?? throw Unfit(complaint);
            if (Machine.CheckAtStart(hasData: false) is { } warning)
            {
                Warn(warning);
            }
        }
        catch (Exception fault) when (fault is ArgumentException or NotSupportedException)
        {
            throw Unfit(fault.Message);
        }

        Founding = ObjectionTo(group) is { } objection ? throw Unfit(objection) : GroupPlan.FoundingOf(node.Options, group);
        Options = OptionsOf(node.Options);
    }

    public string Name { get; }

    public JournalStreamId Stream { get; }

    public GroupKeys Keys { get; }

    public StateMachineDefinition Machine { get; }

    public GroupConfiguration Founding { get; }

    public BftOptions Options { get; }

    /// <summary>Null while it recovers, and after its end.</summary>
    public BftDriver? Driver { get; private set; }

    public string? EndedBecause { get; private set; }

    /// <summary>A member that is barred waits for a new key, whatever its build.</summary>
    public ReplicaFitness Fitness => EndedBecause is not null ? _poison?.Fitness ?? ReplicaFitness.Unfit
        : Driver is { HasCaughtUp: true } or { Bar: not null } ? ReplicaFitness.Fit
        : ReplicaFitness.CatchingUp;

    public Action<Exception?>? OnEnded { get; set; }

    public LogTime WallTime => _node.Clock.WallTime;

    public bool HasRun => BirthRecorder.HasRun(_node, Stream);

    public long StateBytes => Driver?.Executor.State.SizeBytes ?? Driver?.Replica.State.Stable?.State.LengthBytes ?? 0;

    public string? QuotaReached => _node.Capacity.Reading.DiskShortage ?? _node.Capacity.Reading.MemoryShortage
        ?? (StateBytes >= _node.Capacity.MaxStateBytes ? $"the group's state has {StateBytes} bytes, and quota.max-state-bytes is {_node.Capacity.MaxStateBytes}" : null);

    public void Start()
    {
        EndedBecause = null;
        _node.Ports.Replicas.Open(_node, this);
    }

    public void TimerFired(TimerHandle timer, ulong tag) => Start();

    public void Attach(IEventLoop loop, IJournal journal, ISnapshotStore snapshots)
    {
        var state = new MemberState(Keys.Rules, _node.Id, _key, Options, new BftRecord.Identity(Keys.Rules.Domain, Machine.Name, Keys.MembersText)) { Entropy = _node.Random.NextBits() };
        BftDriver? recovered = null;
        var ports = new BftPorts(loop, _node.Ports.Worker, journal, snapshots, this) { ResultCheck = GroupPlan.ResultCheckOf(_node.Options, Machine) };
        _node.Ports.Worker.Start(new BlockingJob(() => recovered = new BftDriver(state, Machine, ports), Run), loop);

        void Run(Exception? fault)
        {
            if (fault is not null)
            {
                End(fault.Message, mayRestart: fault is not (InvalidDataException or JournalFaultException), fault);
            }
            else if (EndedBecause is null)
            {
                (Driver = recovered!).Start();
            }
        }
    }

    public void Detach(string reason, bool mayRestart) => End(reason, mayRestart, fault: null);

    public void Began() => _births.Record(_node, Stream);

    public void Failed(Exception fault) => End(fault.Message, mayRestart: false, fault);

    public void Send(NodeId peer, byte[] message) =>
        _node.Ports.Network.TrySend(peer, new ClientRequest { Group = Stream.Group, Kind = RequestKind.Byzantine, Operation = message });

    public void Applied(CommittedBlock entry, int commands)
    {
        _node.Metrics.Applied(Name, entries: 1, commands);
        if (Driver is { Executor.State.Outbox.Pending.IsEmpty: false })
        {
            Warn($"the machine has emitted effects, and {BftRefusals.Effects}");
        }
    }

    public void Warn(string problem)
    {
        if (Interlocked.Exchange(ref _lastWarning, problem) != problem)
        {
            LogProblem(_node.Logger, Name, problem);
        }
    }

    private static BftOptions OptionsOf(NodeOptions options)
    {
        const int MinTimeoutTicks = 6;
        int maxRequest = Math.Max(options.Limits.MaxCommandBytes, BftOptions.ClientBatchBytes) + RequestOverheadBytes;
        return new BftOptions
        {
            Tick = 2 * options.Protocol.HeartbeatInterval,
            TimeoutTicks = (int)Math.Clamp(options.Protocol.ElectionTimeout.Max / options.Protocol.HeartbeatInterval, MinTimeoutTicks, short.MaxValue),
            MaxRequestBytes = maxRequest,
            BatchBytes = Math.Min(options.Protocol.MaxBatchBytes, maxRequest),
            MaxPoolBytes = options.Protocol.MaxUncommittedBytes,
            CheckpointBytes = Math.Max(1, options.Snapshots.EveryLogBytes),
            CheckpointBlocks = options.Snapshots.EveryEntries ?? long.MaxValue,
            ChunkBytes = Math.Min(options.Snapshots.ChunkBytes, maxRequest),
        };
    }

    [LoggerMessage(1600, LogLevel.Error, "The member of Byzantine group '{Group}' has stopped: {Reason}")]
    private static partial void LogStopped(ILogger logger, string group, string reason);

    [LoggerMessage(1601, LogLevel.Warning, "Byzantine group '{Group}': {Problem}")]
    private static partial void LogProblem(ILogger logger, string group, string problem);

    private string? ObjectionTo(GroupSettings group) =>
        (Keys.Cluster, Keys.Group) != (_node.Options.Cluster.Id, group.Id) ? $"its public-keys are those of group {Keys.Group.Value} in cluster '{Keys.Cluster}'"
        : !Keys.Members.SequenceEqual(_node.Options.MembersOf(group)) ? $"its public-keys name other members than its settings: {string.Join(", ", Keys.Members)}"
        : !Keys.KeysOf(_node.Id).Contains(_key.PublicKey, StringComparer.Ordinal)
            ? $"its signing-key is not the one that public-keys lists for member {_node.Id.Value}. After a key change, 'actorphysics keys update' renews that file"
        : Machine.Version > 1 && MachineTraits.Of(Machine.Create()).Versions is not null ? "its machine is IVersioned, and raising the version would trust a single node, the leader"
        : null;

    private NodeStartException Unfit(string? reason) => new($"the Byzantine group '{Name}' cannot be hosted: {reason}");

    private void End(string reason, bool mayRestart, Exception? fault)
    {
        if (EndedBecause is not null)
        {
            return;
        }

        BftDriver? ended = Driver;
        (EndedBecause, Driver) = (reason, null);
        ended?.Stop();
        if (ended is not null && CommandFailure.IsCause(fault))
        {
            _poison = new PoisonCheck(_node, Founding, new CommandFailure(Applied: null, ended.HasCaughtUp, ended.HasCaughtUp), isCurrent: _ => true);
            _poison.Start();
        }

        if (fault is not null || mayRestart)
        {
            LogStopped(_node.Logger, Name, reason);
            ended?.RunBlocking(ended.Close);
        }

        if (mayRestart)
        {
            _node.Loop.SetTimer(_node.Loop.Now + RestartPause, this, tag: 0);
        }

        OnEnded?.Invoke(fault);
    }
}
