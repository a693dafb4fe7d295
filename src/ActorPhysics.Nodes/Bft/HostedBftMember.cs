using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Machines;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Backup.Export;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Bft;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Bft;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Bft;

/// <summary>This node's member of a Byzantine group. It connects a <see cref="BftDriver"/> to the node.</summary>
internal sealed class HostedBftMember : AttachedReplica, IBftHost
{
    private const int RequestOverheadBytes = 1024;

    private readonly AttestedCaptures _captures;
    private PoisonCheck? _poison;

    /// <exception cref="NodeStartException">The keys or the machine cannot be used.</exception>
    public HostedBftMember(NodeCore node, GroupSettings group)
        : base(node, group.Name, new JournalStreamId(group.Id, GroupFounding.ReplicaOn(node.Id)))
    {
        try
        {
            Keys = node.Ports.Keys(node.Options, group);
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

        Founding = Machine.Version > 1 && MachineTraits.Of(Machine.Create()).Versions is not null
            ? throw Unfit("its machine is IVersioned, and raising the version would trust a single node, the leader")
            : GroupPlan.FoundingOf(node.Options, group);
        Options = OptionsOf(node.Options);
        _captures = new AttestedCaptures(node);
    }

    public MemberKeys Keys { get; }

    public StateMachineDefinition Machine { get; }

    public GroupConfiguration Founding { get; }

    public BftOptions Options { get; }

    /// <summary>Set by the host, to hear of each block that the member has applied.</summary>
    public Action<CommittedBlock>? OnApplied { get; set; }

    /// <summary>Null while it recovers, and after its end.</summary>
    public BftDriver? Driver => StoppedBecause is null ? (BftDriver?)LastDriver : null;

    public override bool NeedsLeader => true;

    /// <summary>A member that is barred waits for a new key, whatever its build.</summary>
    public override ReplicaFitness Fitness => StoppedBecause is not null ? _poison?.Fitness ?? ReplicaFitness.Unfit
        : Driver is { HasCaughtUp: true } or { Bar: not null } ? ReplicaFitness.Fit
        : ReplicaFitness.CatchingUp;

    /// <summary>The members lead in turn.</summary>
    public override ReplicaActor? Leading => null;

    public override BackupSource? Backup => Driver is null ? null : new BackupSource.Attested(_captures);

    public override DrainRule Drain => DrainRule.NeedsKeyChange;

    public override FinalSnapshotOffer? FinalSnapshot => Driver is { } driver ? new(driver.Executor.State, StateBytes, driver.Boundaries.SnapshotThrough, driver.TakeFinalSnapshot) : null;

    /// <summary>No effect is ever delivered, and the time of a divergence is not kept.</summary>
    public override (LogTime? Effect, LogTime? Divergence) Oldest => (null, Driver?.Replica.Checkpoints.DivergedAt > 0 ? WallTime : null);

    /// <summary>A member trusts no other node, so it goes by its own clock.</summary>
    public LogTime WallTime => Node.Clock.OwnWallTime;

    public bool HasRun => BirthRecorder.HasRun(Node, Stream);

    public long StateBytes => Driver?.Executor.State.SizeBytes ?? Driver?.Replica.State.Stable?.State.LengthBytes ?? 0;

    public string? QuotaReached => Node.Capacity.Reading.DiskShortage ?? Node.Capacity.Reading.MemoryShortage
        ?? (StateBytes >= Node.Capacity.MaxStateBytes ? $"the group's state has {StateBytes} bytes, and quota.max-state-bytes is {Node.Capacity.MaxStateBytes}" : null);

    public override GroupStatus Status(StatusOperation asked) => BftReports.StatusOf(this) with { Design = asked.WithDesign ? BftReports.DesignOf(this) : null };

    public override NodeEvidence AddTo(NodeEvidence evidence, StatusOperation asked) => evidence with { Byzantine = evidence.Byzantine.Add(BftReports.EvidenceOf(this)) };

    public override ReplicatedStateCapture? CaptureState() => Driver?.Executor.Capture();

    public void Began() => Node.Births.Record(Node, Stream);

    public override void Failed(Exception fault) => End(fault.Message, mayRestart: false, fault);

    public void Send(NodeId peer, byte[] message) =>
        Node.Ports.Network.TrySend(peer, new ClientRequest { Group = Stream.Group, Kind = RequestKind.Byzantine, Operation = message });

    public void Applied(CommittedBlock entry, int commands)
    {
        Node.Metrics.Applied(Name, entries: 1, commands);
        OnApplied?.Invoke(entry);
        _captures.OnApplied(entry.Block, (BftDriver)LastDriver!);
        if (Driver is { Executor.State.Outbox.Pending.IsEmpty: false })
        {
            Warn($"the machine has emitted effects, and {BftRefusals.Effects}");
        }
    }

    protected override Func<StepperDriver> Recover(IEventLoop loop, IJournal journal, ISnapshotStore snapshots)
    {
        var state = new BftMemberState(
            Keys.Rules, Node.Id, Keys.Signer, Options,
            new BftRecord.Identity(Keys.Rules.Domain, Machine.Name, Keys.MembersText))
        {
            Entropy =
                Node.Ports.NewIdentity()
        };
        var driver = new BftDriver(state, Machine, new BftPorts(loop, Node.Ports.Worker, journal, snapshots, this)
        {
            ResultCheck = GroupPlan.ResultCheckOf(Node.Options, Machine),
            OpenBackup = () => Node.Importer.OpenByzantine(Id),
        });
        return () => driver;
    }

    protected override void OnEnding(bool mayRestart, Exception? fault)
    {
        var ended = (BftDriver?)LastDriver;
        if (ended is not null && CommandFailure.IsCause(fault))
        {
            _poison = new PoisonCheck(Node, Founding, new CommandFailure(Applied: null, ended.HasCaughtUp, ended.HasCaughtUp), isCurrent: _ => true);
            _poison.Start();
        }

        if (fault is not null || mayRestart)
        {
            ended?.RunBlocking(ended.Close);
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

    private NodeStartException Unfit(string? reason) => new($"the Byzantine group '{Name}' cannot be hosted: {reason}");
}
