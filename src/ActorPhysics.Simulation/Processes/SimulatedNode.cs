using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Processes;

/// <summary>
/// A machine of the simulated world: a disk and clocks that stay, and one <see cref="NodeProcess"/> after the other. It gives the process a turn whenever
/// something happens to it, and lets the monitors look after each.
/// </summary>
internal sealed class SimulatedNode(SimulatedCluster cluster, int index, ClockPlan clock, SeededRandom random) : ILoopFaultListener
{
    private readonly List<SimulatedReplica> _replicas = [];
    private readonly List<SimulatedReplica> _known = [];

    // What arrived during a pause.
    private readonly Queue<Action> _deferred = new();
    private WorldTime _wakeAt = WorldTime.Never;
    private WorldTime _pausedUntil;
    private bool _resuming;
    private bool _turnPlanned;
    private bool _failed;

    public SimulatedCluster Cluster => cluster;
    public int Index => index;

    /// <summary>Two machines share an id only as the twins of a faulty member.</summary>
    public NodeId Node { get; set; } = new((ulong)index + 1);
    public DiskCondition Condition { get; } = new();
    public NodeDisk Disk => field ??= new NodeDisk(Condition);
    public SettingsEdits Edits { get; } = new();
    public SimulatedClock Clock { get; } = new(cluster.Events, clock.Start, clock.PartsPerMillion) { WallOffset = clock.WallOffset };

    /// <summary>Null while the node is down.</summary>
    public NodeProcess? Process { get; private set; }

    public bool IsRunning => Process is not null;

    /// <summary>Counts the processes of this node.</summary>
    public int Run { get; private set; }
    public ProcessVersion Version { get; private set; }
    public bool IsPaused => _pausedUntil > cluster.Events.Now;
    public TimeSpan Stall => Clock.Stall;
    public TimeSpan PausedInAll { get; private set; }

    /// <summary>The replicas that the process runs, or the last one ran, in the order of their start.</summary>
    public IReadOnlyList<SimulatedReplica> Replicas => _replicas;

    /// <summary>Every replica that was ever loaded here.</summary>
    public IReadOnlyList<SimulatedReplica> Known => _known;

    /// <summary>The replica that began here last, even if it has left since. For runs of one group.</summary>
    public Subject? Subject { get; private set; }

    /// <inheritdoc cref="Subject"/>
    public ReplicaActor? Actor => Subject?.Actor;

    [MemberNotNullWhen(true, nameof(Actor), nameof(Subject))]
    public bool IsUp => Actor is not null;

    private HealthProbe Probe => field ??= new HealthProbe(this);

    /// <summary>The one of <see cref="Replicas"/> that belongs to a group, or null.</summary>
    public SimulatedReplica? Find(GroupId group)
    {
        foreach (SimulatedReplica replica in _replicas)
        {
            if (replica.Stream.Group == group)
            {
                return replica;
            }
        }

        return null;
    }

    public SimulatedReplica ReplicaOf(GroupOrigin origin, ReplicaId id)
    {
        if (_known.Find(replica => replica.Stream == new JournalStreamId(origin.Id, id)) is not { } known)
        {
            _known.Add(known = new SimulatedReplica(this, cluster.Run.GroupOf(origin), id));
        }

        return known;
    }

    /// <summary>The process begins to run the replica.</summary>
    public void Enter(SimulatedReplica replica)
    {
        _replicas.Add(replica);
        (Subject = replica.Subject).HasLeft = false;
    }

    /// <summary>The process has stopped the replica.</summary>
    public void Leave(SimulatedReplica replica)
    {
        _replicas.Remove(replica);
        replica.Subject.Crashed();
        replica.Subject.HasLeft = true;
        cluster.Run.Dropped(replica);
    }

    public void Start(ProcessVersion version)
    {
        (Run, Version) = (Run + 1, version);
        (_failed, _turnPlanned, _pausedUntil, _wakeAt) = (false, false, default, WorldTime.Never);
        _deferred.Clear();
        List<SimulatedReplica> former = [.. _replicas];
        former.ForEach(replica => replica.Subject.HasLeft = true);
        _replicas.Clear();
        Clock.StallAtNextLook = TimeSpan.Zero;
        Process = new NodeProcess(this, random.Fork());
        Process.Start();
        former.FindAll(replica => replica.Subject.HasLeft).ForEach(cluster.Run.Dropped);
        Turn();
    }

    /// <summary>The process is gone at once, with all that it had not made durable.</summary>
    public void Crash()
    {
        if (Process is not { } process)
        {
            return;
        }

        Process = null;
        process.Crash();
        _replicas.ForEach(replica => replica.Subject.Crashed());
        cluster.Links.Ended(this);
    }

    /// <summary>Puts an older or empty disk in while the node is down.</summary>
    public void Restore(NodeDisk copy)
    {
        Disk.CopyFrom(copy);
        Edits.Clear();
        _known.ForEach(replica => replica.Subject.RollBack());
    }

    public void Pause(TimeSpan duration)
    {
        WorldTime from = WorldTime.Max(_pausedUntil, cluster.Events.Now);
        _pausedUntil = WorldTime.Max(_pausedUntil, cluster.Events.Now + duration);
        PausedInAll += _pausedUntil - from;
    }

    public void Drift(int partsPerMillion)
    {
        Clock.Drift(partsPerMillion);
        _wakeAt = WorldTime.Never;
        PlanWake();
    }

    /// <summary>A peer's message arrives, over the connection from a node.</summary>
    public void Deliver(LineMessage message, NodeId from)
    {
        if (!IsRunning)
        {
            return;
        }

        if (MustWait)
        {
            WhenRunning(() => Deliver(message, from));
            return;
        }

        FinishWork();
        if (Process?.Network.Knows(from) != true || Find(message.Envelope.Group) is not { Actor: not null } replica)
        {
            return;
        }

        BeginTurn();
        if (Process.Core.Inbox.TryDeliver(from, new Unverified<LineMessage>(message)))
        {
            replica.Subject.Hears(message);
        }

        EndTurn();
    }

    /// <summary>Does something to the process, in a turn of it; later if it is paused, never if it dies before.</summary>
    public void Act(Action act)
    {
        if (!IsRunning)
        {
            return;
        }

        if (MustWait)
        {
            WhenRunning(() => Act(act));
            return;
        }

        BeginTurn();
        act();
        EndTurn();
    }

    /// <summary>As the node does: whatever this process said from now on would be a guess.</summary>
    public void JournalFailed() => _failed = true;

    public void LoopFault(object source, Exception fault) => cluster.Run.Faulted(fault);

    /// <summary>Once the pause is over, in the order of arrival, and if the process has not died by then.</summary>
    private void WhenRunning(Action again)
    {
        _deferred.Enqueue(again);
        if (_deferred.Count == 1)
        {
            PlanResumption(Run);
        }
    }

    private void PlanResumption(int run) => cluster.Events.Plan(_pausedUntil, () => Resume(run));

    private void Resume(int run)
    {
        while (run == Run && IsRunning && !IsPaused && _deferred.TryDequeue(out Action? waited))
        {
            _resuming = true;
            waited();
            _resuming = false;
        }

        if (run == Run && IsRunning && _deferred.Count > 0)
        {
            // The pause was made longer meanwhile.
            PlanResumption(run);
        }
    }

    /// <summary>What arrives now must wait: for the end of a pause, or behind what waits for that.</summary>
    private bool MustWait => IsPaused || (_deferred.Count > 0 && !_resuming);

    /// <summary>Something was posted to the loop: it gets a turn at once, or when the pause is over.</summary>
    public void RequestTurn()
    {
        if (_turnPlanned)
        {
            return;
        }

        _turnPlanned = true;
        int run = Run;
        cluster.Events.Plan(WorldTime.Max(cluster.Events.Now, _pausedUntil), () =>
        {
            if (run == Run && IsRunning)
            {
                _turnPlanned = false;
                Turn();
            }
        });
    }

    private void Turn()
    {
        if (IsPaused)
        {
            RequestTurn();
            return;
        }

        BeginTurn();
        EndTurn();
    }

    /// <summary>What waits already has a turn of its own, so that what a message leads to can be told from it.</summary>
    private void FinishWork()
    {
        SimulatedLoop loop = Process!.Loop;
        loop.BeginTurn();
        if (loop.HasWork || loop.NextDue <= loop.Now)
        {
            Turn();
        }
    }

    private void BeginTurn()
    {
        foreach (SimulatedReplica replica in _replicas)
        {
            replica.Subject.TurnBegins();
        }

        foreach (IReplicaWatcher watcher in cluster.Watchers)
        {
            watcher.TurnBegins(this);
        }

        Process!.Loop.BeginTurn();
    }

    private void EndTurn()
    {
        Process!.Loop.Turn();
        if (Clock.Stall > TimeSpan.Zero)
        {
            Pause(Clock.Stall);
        }

        foreach (SimulatedReplica replica in _replicas)
        {
            replica.Subject.TurnEnded();
        }

        foreach (IReplicaWatcher watcher in cluster.Watchers)
        {
            watcher.TurnEnded(this);
        }

        if (_failed)
        {
            cluster.Run.GaveUp(this);
            return;
        }

        Probe.TurnEnded(_pausedUntil);
        PlanWake();
    }

    private void PlanWake()
    {
        if (Process is null || Process.Loop.NextDue.IsNever)
        {
            return;
        }

        WorldTime due = Clock.WhenReached(Process.Loop.NextDue);
        if (due < _wakeAt)
        {
            _wakeAt = due;
            cluster.Events.Plan(due, new Wake(this, Run, due));
        }
    }

    private sealed class Wake(SimulatedNode node, int run, WorldTime at) : WorldEvent
    {
        public override void Happen()
        {
            if (run == node.Run && node.IsRunning && node._wakeAt == at)
            {
                node._wakeAt = WorldTime.Never;
                node.Turn();
            }
        }
    }
}
