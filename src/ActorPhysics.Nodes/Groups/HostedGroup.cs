using ActorPhysics.Actors.Runtime;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Backup.Export;
using ActorPhysics.Nodes.Diagnostics;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Nodes.Replicas.Runtime;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Groups;

/// <summary>This node's replica of a group. Each host derives from it to say where the replica is stored and how it is scheduled.</summary>
internal abstract class HostedGroup(NodeCore node, GroupOrigin origin, ReplicaSettings settings)
    : HostedReplica(node, origin.Name, new JournalStreamId(origin.Id, settings.Self)), ISupervisionListener
{
    private bool _isStarted;
    private PoisonCheck? _poison;

    public GroupOrigin Origin { get; } = origin;

    public ReplicaSettings Settings { get; } = settings;

    public ReplicaId Replica => Settings.Self;

    /// <summary>Null while the replica is being recovered, and when that failed.</summary>
    public ReplicaActor? Actor { get; protected set; }

    /// <summary>Null if the replica runs on the node's own thread.</summary>
    public GroupLoop? GroupLoop { get; private set; }

    /// <summary>The loop of the replica, and of what runs beside it. It outlasts the replica's actor.</summary>
    public IEventLoop Loop => GroupLoop ?? Node.Loop;

    /// <summary>A host gives it to the replica as the end of its replies. Not to be used before the <see cref="GroupLoop"/> is chosen.</summary>
    public LocalRequests Local => field ??= new LocalRequests(this);

    public RequestRefusal RefusalWhileStopped => new(ResponseOutcome.Unavailable, StoppedBecause ?? "the replica is stopped");

    /// <summary>Commands applied since the node started.</summary>
    public long Commands { get; set; }

    public GroupTraffic Traffic { get; } = new();

    /// <summary>Whether the node had the replica when it started. One that joins later does not make a serving node unready while it catches up.</summary>
    public bool IsResident { get; set; }

    public override ReplicaFitness Fitness =>
        StoppedBecause is not null ? _poison?.Fitness ?? ReplicaFitness.Unfit
        : Node.Loop.Now < RejoinsUntil && Actor is null or { IsLost: true } or { MayBeReplaced: true } ? ReplicaFitness.Rejoining
        : Actor is { IsStopped: true } or { IsHalted: true } or { Snapshots.Refusal: not null } ? ReplicaFitness.Unfit
        : IsLeftWaiting ? ReplicaFitness.Fit
        : IsResident && Actor is not ({ HasCaughtUp: true } or { NeverBegan: true }) ? ReplicaFitness.CatchingUp
        : (IsResident || RejoinsUntil is not null) && Actor is { MayBeReplaced: false } actor && (!actor.HasCaughtUp || MembersHere(actor) > 1) ? ReplicaFitness.Rejoining
        : ReplicaFitness.Fit;

    /// <summary>A leader may begin to add a replica, and lose that change in a crash. The replica then never catches up.</summary>
    private bool IsLeftWaiting => RejoinsUntil is null && Actor is { Boundaries.Appended.Value: 0, LeaderNode.Value: 0 } actor
        && !actor.Configurations.Knows(Replica);

    /// <summary>Whether it has caught up and is a member, and the lost replica that it replaces is none any more.</summary>
    public bool HasJoined => Actor is { HasCaughtUp: true } actor && actor.Configurations.Newest.Find(Replica) is not null && MembersHere(actor) == 1;

    /// <summary>How long a lost replica, and then its successor until it hears a leader, keeps its node unready. It is bounded, because the successor may be placed elsewhere.</summary>
    public Core.Time.MonotonicTime? RejoinsUntil { get; set; }

    /// <summary>What the replica's actor or its recovery failed with; null while it runs.</summary>
    public Exception? Fault { get; set; }

    /// <summary>Whether the replica has failed on a command, and has seen every other member fail too.</summary>
    public bool HasSeenAllFail => _poison?.HasSeenAllFail == true;

    public ReplicaReopener Reopener => field ??= new ReplicaReopener(this);

    /// <summary>Why the replica left its group; null while it is a member.</summary>
    public string? RetiredBecause { get; set; }

    /// <summary>Null if the state is not compared with other replicas.</summary>
    public ReplicaDigests? Digests { get; private set; }

    public ReplicaWarnings Warnings => field ??= new ReplicaWarnings(this);

    /// <summary>Null until the replica has effects to deliver.</summary>
    public OutboxActor? Outbox { get; set; }

    /// <summary>Where the replica's replies go.</summary>
    public IRequestReplies Replies { get; private set; } = node.Router;

    public override bool NeedsLeader => true;

    public override bool IsDiskFull => Actor is { IsDiskFull: true };

    public override ReplicaActor? Leading => Actor is { Role: LineRole.Leader } ? Actor : null;

    public override BackupSource? Backup => Leading is { KeepsState: true } leader ? new BackupSource.Cut(leader) : null;

    /// <summary>The config group places only the groups of spaces.</summary>
    public override DrainRule Drain => Origin.Charter is null && RetiredBecause is null ? DrainRule.NeedsMemberChange : DrainRule.Automatic;

    /// <summary>A crash-stop replica never runs again.</summary>
    public override FinalSnapshotOffer? FinalSnapshot => Actor is { } actor && RetiredBecause is null && !Origin.IsCrashStop
        ? new(actor.Engine.State, actor.IsStopped ? 0 : actor.Engine.StateBytes, actor.Boundaries.SnapshotThrough, actor.IsStopped ? null : mail => actor.Signal(mail))
        : null;

    public override (LogTime? Effect, LogTime? Divergence) Oldest =>
        Actor is { } actor ? (BacklogReading.Of(Node, actor).Oldest, Warnings.DivergedSince(actor)) : default;

    public override GroupStatus Status(StatusOperation asked)
    {
        if (Actor is not { } actor)
        {
            return StatusReporter.Inactive(Origin, Node.Status.Local(Replica, StoppedBecause is null ? ReplicaRole.Starting : ReplicaRole.Stopped, StoppedBecause));
        }

        string? refusal = actor.Snapshots.Refusal is { } reason ? $"it cannot restore its leader's snapshot. {reason}" : null;
        var backlog = BacklogReading.Of(Node, actor);
        return ReplicaReport.StatusOf(actor, Node.Id, Name, StoppedBecause ?? RetiredBecause ?? refusal ?? "") with
        {
            Activity = new((ulong)Commands, Traffic.Reads, Traffic.WriteLatency, backlog.Pending, backlog.Dead),
            BacklogNotices = actor.Role == LineRole.Leader
                ? backlog.Notices(Node.Destinations, queue => actor.Engine.State.Queues.IsFull(queue, Node.Capacity))
                : [],
            Divergence = Digests?.Difference?.ToString() ?? "",
            Warnings = Warnings.Read(actor),
            Evidence = asked.WithEvidence ? ReplicaReport.EvidenceOf(actor) with { Digests = Digests?.Recent ?? [] } : null,
            Design = asked.WithDesign ? new DesignCard(this).Answers() : null,
        };
    }

    public override NodeEvidence AddTo(NodeEvidence evidence, StatusOperation asked) => evidence;

    public override ReplicatedStateCapture? CaptureState() => Actor is { IsStopped: false, IsStateBroken: false, KeepsState: true } ? Actor.CaptureState() : null;

    /// <summary>The blocking part of recovery, off the loop.</summary>
    public virtual void Load()
    {
    }

    /// <summary>Follows <see cref="Load"/>, on the loop. Leads to <see cref="Attach"/>, at once or later.</summary>
    public abstract void Open();

    /// <summary>Lets the replica take part in its group, as soon as it is recovered.</summary>
    public virtual void Start(MonotonicTime? since = null)
    {
        _isStarted = true;
        if (Actor is not null)
        {
            Node.ClockWatch.StartCheck.Start(Actor, since);
        }
    }

    public abstract void Stop();

    /// <summary>Reads the replica back. Blocks.</summary>
    /// <exception cref="MissingSnapshotException">It could run only by giving up its log, and its group is not known to work without it.</exception>
    /// <inheritdoc cref="ReplicaRecovery.Recover"/>
    public RecoveredState Recover(IJournal journal, ISnapshotStore snapshots, bool ranBefore)
    {
        RecoveredState recovered = ReplicaRecovery.Recover(Settings, Origin.Founding, journal, snapshots, ranBefore);
        if (recovered.DiscardsLog && !Reopener.MayDiscardLog)
        {
            recovered.State.Close();
            throw new MissingSnapshotException(
                $"{Stream}: {MissingSnapshotException.Symptom}{string.Concat(recovered.Notices.Take(1).Select(notice => $" ({notice})"))}. "
                + "The replica keeps its log and tries again, until the other replicas have a leader. "
                + "Check that the node has all its folders and databases. If most replicas have lost them for good, restore a backup.");
        }

        return recovered;
    }

    /// <summary>Creates the actor of the recovered replica.</summary>
    public ReplicaActor Attach(RecoveredState recovered, IEventLoop loop, IJournal journal, ISnapshotStore snapshots, ITransport<LineMessage> transport, IRequestReplies replies)
    {
        foreach (string notice in recovered.Notices)
        {
            NodeLog.Recovery(Node.Logger, notice);
        }

        var observer = new ReplicaObserver(Node, this);
        QueuedObserver? queued = GroupLoop is null ? null : new QueuedObserver(observer, this, GroupLoop);
        var name = new ActorName($"{Node.Options.OwnNode.Name}/{Name}{(Origin.Charter is null ? "" : $"/{Id}")}");
        ActorSettings actor = ActorSettings.WithDefaults(name, loop, new Supervisor(queued ?? (ISupervisionListener)this)) with
        {
            Mailbox = new MailboxBounds(Node.Options.Limits.MailboxCapacity, PeerReserve: 4096, SignalReserve: 1024),
        };
        var host = new ReplicaHost(journal, snapshots, Node.Ports.Worker, transport, replies, queued ?? (IReplicaObserver)observer, Node.Clock)
        {
            Latency = Node.Evidence.Journal,
            Waits = Node.Ports.Sensors.Waits,
            Pauses = Node.Pauses,
            Jobs = Node.JobPace,

            // The config group finds the stray replicas of spaces.
            KnownNodes = Origin.Charter is null ? () => Node.Directory.Others : null,
        };
        (Replies, Fault, StoppedBecause) = (replies, null, null);
        Reopener.OnAttached();
        Actor = new ReplicaActor(actor, Settings, recovered, host, Node.Random.NextBits());
        Digests = Node.Audit.Watch(Actor);
        Node.Control?.Settled(Actor);
        if (_isStarted)
        {
            Node.ClockWatch.StartCheck.Start(Actor, since: null);
        }

        return Actor;
    }

    public virtual void ActorFailed(ActorFailure failure)
    {
        Fault = failure.Fault;
        Node.ActorFailed(failure);
        OnStopped(failure.ToString());
    }

    /// <summary>The replica failed or halted.</summary>
    public virtual void OnStopped(string reason)
    {
        StoppedBecause = Reopener.WithFirstCause(reason);
        if (Reopener.OnStopped(Fault, reason))
        {
            NodeLog.GroupStopped(Node.Logger, Name, reason);
        }

        _poison = Actor is { } replica && CommandFailureOf(replica) is { } failure
            ? new PoisonCheck(Node, replica.Configurations.Newest, failure, check => check == _poison && StoppedBecause is not null && Node.Replicas.Find(Id) == this)
            : null;
        _poison?.Start();
    }

    public abstract void OnRoleChanged(GroupConfiguration configuration, RoleChanged change);

    public virtual void OnConfigurationChanged(GroupConfiguration configuration)
    {
    }

    public virtual void OnApplied(int entries)
    {
    }

    /// <summary>What an operator runs to quarantine an entry.</summary>
    public abstract string QuarantineCommand(LogIndex entry);

    /// <summary>What an operator runs to accept other results than the log records.</summary>
    public abstract string AcceptCommand(LogIndex entry);

    /// <summary>Chooses the <see cref="GroupLoop"/>, once. The config actor follows every step of its replica, so that one stays with it.</summary>
    protected GroupLoop? AssignLoop() => GroupLoop ??= Id == Node.Options.Config.Group ? null : Node.Loops?.Assign(Id);

    private int MembersHere(ReplicaActor replica) => replica.Configurations.Newest.Members.Count(member => member.Node == Node.Id);

    /// <summary>Null if the replica halted or stopped for another reason than a command that may be poisoned.</summary>
    private CommandFailure? CommandFailureOf(ReplicaActor replica)
    {
        if (!replica.IsHalted)
        {
            // A replica that stopped at its halt has seen the log grow, so others went on.
            return replica.Engine.Halt is null && CommandFailure.IsCause(Fault) ? new CommandFailure(Applied: null, replica.HasCaughtUp, replica.HasCaughtUp) : null;
        }

        LogIndex applied = replica.Boundaries.Applied;
        InvariantViolationException? fault = replica.Engine.Halt!.Fault;
        bool isAtCommand = CommandFailure.IsCause(fault) || fault?.Invariant == "EntryDecodable" || replica.Engine.ScanQuarantines().PendingFor(applied.Next) is not null;
        return isAtCommand ? new CommandFailure(applied, replica.Engine.Stepper.NeverAppliedNext, replica.HasCaughtUp) : null;
    }
}
