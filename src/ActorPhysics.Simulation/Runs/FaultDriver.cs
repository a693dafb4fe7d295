using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Runs;

/// <summary>
/// Makes the planned faults happen, within what the failure model promises to survive, and mends them in the end. A fault that would go beyond
/// the model at its moment does not happen.
/// </summary>
internal sealed class FaultDriver(SimulationRun run, SimulatedCluster cluster)
{
    private readonly SeededRandom _random = SeededRandom.For(run.Plan.Seed, 3);
    private readonly MachineFaults _machines = new(cluster);
    private int _living;
    private Operator? _operator;
    private CandidateCrash? _ambush;

    public ImmutableSortedDictionary<string, int> Counts => _machines.Counts;

    /// <summary>Who must live after the healing. It follows the replacements of replicas.</summary>
    public IEnumerable<Subject> Core => Nodes.Where(MustLive).Select(node => node.Subject).OfType<Subject>();

    private IReadOnlyList<SimulatedNode> Nodes => cluster.Nodes;

    private EventQueue Events => run.Events;

    private Operator Operator => _operator ??= new Operator(run, Nodes, () => Leader, Host);

    private ConfigurationBook Book => run.Observatory.Book;

    public void PlanAll() => _machines.PlanAll(() => Leader?.Index ?? Fault.Leader, TryApply);

    /// <summary>A replica stands for election: it may have been waited for.</summary>
    public void StoodForElection(Subject candidate)
    {
        if (_machines.IsHealed || _ambush is not { } ambush)
        {
            return;
        }

        _ambush = null;
        if (Events.Now <= default(WorldTime) + ambush.At + ambush.Within)
        {
            _machines.Later(ambush.After, () => TryCrash(Nodes[candidate.Index], ambush.Down, ProcessVersion.Same));
        }
    }

    /// <summary>The process ended itself because its journal failed.</summary>
    public void GaveUp(SimulatedNode process)
    {
        run.Observatory.Marks.Mark(CoverageMark.SyncFailed);
        process.Crash();
        RestartAfter(process, _machines.DownAfterGivingUp, ProcessVersion.Same);
    }

    /// <summary>Everything is mended; a core of a quorum, usually all, must now live.</summary>
    public void Heal()
    {
        _machines.Heal();
        Operator.Rest();
        _living = DrawCore();
        foreach (SimulatedNode process in Nodes)
        {
            if (!MustLive(process))
            {
                LeaveOut(process);
            }
            else if (process is { IsRunning: false, Subject: not null })
            {
                Start(process, ProcessVersion.Same);
            }
        }

        run.Observatory.Trace?.Note($"== healed: {string.Join(", ", Core.Select(subject => subject.Id))} must live");
        cluster.Links.Healed();
    }

    private bool MustLive(SimulatedNode node) => (_living & (1 << node.Index)) != 0;

    /// <summary>A node outside of the core is dead, or it speaks to the core and does not hear it: the core must live all the same.</summary>
    private void LeaveOut(SimulatedNode process)
    {
        if (_random.OneIn(2) || !process.IsUp)
        {
            process.Crash();
            return;
        }

        foreach (SimulatedNode other in Nodes.Where(MustLive))
        {
            cluster.Network.Cut(other.Index, process.Index);
            cluster.Links.NoticeInTime(other.Index, process.Index);
        }
    }

    private SimulatedNode? Leader => Nodes.Where(process => process is { IsUp: true, Subject.Role: LineRole.Leader }).MaxBy(process => process.Actor!.Epoch);

    private bool TryApply(Fault fault)
    {
        switch (fault)
        {
            case Crash crash:
                return TryCrash(Nodes[crash.Node], crash.Down, crash.Version);
            case CandidateCrash ambush:
                _ambush = ambush;
                return true;
            case Lull lull:
                run.LullUntil = WorldTime.Max(run.LullUntil, Events.Now + lull.For);
                return true;
            case Transfer transfer:
                return Transfer(transfer);
            case ChangeMembers change:
                Operator.Begin(change);
                return true;
            case EditedSettings edited:
                return TryEdit(Nodes[edited.Node], edited);
            case RestoredDisk restored:
                return TryCopy(Nodes[restored.Node], restored);
            case DamagedJournal damaged:
                return TryDamage(Nodes[damaged.Node], damaged);
            case DamagedSnapshot damaged when Nodes[damaged.Node] is { Subject.Disk: { } disk } node && MayBeDamaged(node, itselfUp: true):
                run.Observatory.Marks.Mark(CoverageMark.DamagedSnapshot);
                return disk.Snapshots.DamageNewest();
            case FailedSync when run.Plan.Group.CrashStop || IsRollbackOpen:
                return false;
            case Pause { MidTurn: true } or FullDisk:
                run.Observatory.Marks.Mark(fault is FullDisk ? CoverageMark.DiskFull : CoverageMark.PausedMidTurn);
                return _machines.TryApply(fault);
            default:
                return _machines.TryApply(fault);
        }
    }

    private bool TryCrash(SimulatedNode process, TimeSpan down, ProcessVersion version)
    {
        if (!process.IsUp || !MayLose(process))
        {
            return false;
        }

        process.Crash();
        RestartAfter(process, down, version);
        return true;
    }

    /// <summary>A node with an empty log may found a group as it likes, so only settings of one that holds committed entries are edited.</summary>
    private bool TryEdit(SimulatedNode process, EditedSettings fault)
    {
        bool hasData = process is { IsUp: true, Subject.OwesRepair: false } && process.Subject.Durable.End > LogIndex.Zero && run.Observatory.Trunk.End != default;
        if (!hasData || !TryCrash(process, fault.Down, ProcessVersion.Same))
        {
            return false;
        }

        process.Edits.Add(fault.Edit);
        return true;
    }

    private bool TryCopy(SimulatedNode process, RestoredDisk fault)
    {
        if (!MayBeDamaged(process, process.IsUp) || run.Plan.Group.Quorums == Plans.PlannedQuorums.Joint
            || run.Plan.Faults.Any(other => other is ChangeMembers))
        {
            return false;
        }

        process.Crash();
        var copy = new NodeDisk(process.Condition);
        if (!fault.Empty)
        {
            copy.CopyFrom(process.Disk);
        }

        Start(process, ProcessVersion.Same);
        Subject copied = process.Subject!;
        _machines.Later(fault.After, () => Restore(process, copied, copy));
        return true;
    }

    /// <summary>Only a peer that heard the lost run can show the loss. So the copy goes back only if all have, and no node restarts until it is replaced.</summary>
    private void Restore(SimulatedNode process, Subject copied, NodeDisk copy)
    {
        if (process.Subject == copied && MayBeDamaged(process, process.IsUp)
            && Nodes.All(other => !other.Condition.FailsNextSync && (other == process || other.Subject?.HasHeard(copied) != false)))
        {
            run.Observatory.Trace?.Note($"the disk of {process.Node} is put back");
            process.Crash();
            process.Restore(copy);
            Start(process, ProcessVersion.Same);
        }
    }

    private bool IsRollbackOpen => Nodes.Any(process => process.Subject is { IsRolledBack: true });

    /// <summary>At most one damaged disk at a time, while all others are whole: what repair from peers supposes.</summary>
    private bool TryDamage(SimulatedNode process, DamagedJournal fault)
    {
        if (!MayBeDamaged(process, itselfUp: process.IsUp))
        {
            return false;
        }

        process.Crash();
        if (process.Subject!.Disk!.Damage(_random, fault.Misdirected, alsoGuarded: false))
        {
            run.Observatory.Marks.Mark(CoverageMark.CorruptJournal);
        }

        RestartAfter(process, fault.Down, ProcessVersion.Same);
        return true;
    }

    private bool MayBeDamaged(SimulatedNode process, bool itselfUp) => itselfUp
        && Book.NewestOnTrunk.Quorums.Members.Length > 2
        && run.Configuration.Quorums.Members.Length > 1
        && !run.Plan.Group.CrashStop
        && !IsChanging
        && IsQuorum(Nodes.Where(other => other != process).Select(other => other.Index))
        && Book.NewestOnTrunk.Configuration.Members.All(member => member.Role == MemberRole.Voter)
        && Nodes.All(other => other.Subject is not { } subject
            || (!subject.OwesRepair && !subject.IsLost && !subject.Disk!.Snapshots.HasDamage && (other == process || other.IsRunning)));

    /// <summary>Somewhere the group is on the way from one configuration to the next, or may be: a leader whose disk is full shows nothing.</summary>
    private bool IsChanging => Book.NewestOnTrunk.Configuration.Target is not null
        || Nodes.Any(process => process.Subject is { } subject && (subject.IsHidden || !Book.OnTrunk.Contains(Book.InForce(subject.Memory))));

    /// <summary>In the crash-stop model a process that ends never comes back: those that stay must be a quorum.</summary>
    private bool MayLose(SimulatedNode process)
    {
        if (!run.Plan.Group.CrashStop)
        {
            return !IsRollbackOpen;
        }

        return IsQuorum(Nodes.Where(other => other != process && other.IsUp && other.Run == 1).Select(other => other.Index));
    }

    private bool IsQuorum(IEnumerable<int> nodes)
    {
        BookedConfiguration newest = Book.NewestOnTrunk;
        MemberSet set = MemberSet.Empty;
        MemberSet electable = MemberSet.Empty;
        foreach (int node in nodes)
        {
            if (Nodes[node].Subject is { Id: var replica } && newest.Quorums.PositionOf(replica) is >= 0 and int position)
            {
                set = set.With(position);
                electable = newest.Configuration.MayLead(replica) ? electable.With(position) : electable;
            }
        }

        return newest.Arithmetic.IsCommitQuorum(set) && newest.Arithmetic.IsElectionQuorum(set) && !electable.IsEmpty;
    }

    private int DrawCore()
    {
        int all = (1 << Nodes.Count) - 1;
        bool damaged = Nodes.Any(process => process.Subject is { OwesRepair: true } or { IsLost: true } or { Disk: { IsDamaged: true } or { Snapshots.HasDamage: true } });
        if (run.Plan.Group.CrashStop)
        {
            return Nodes.Where(process => process.IsUp && process.Run == 1).Sum(process => 1 << process.Index);
        }

        // A witness may hold more than any of the others that are left, and cannot lead: then nobody can.
        if (damaged || IsChanging || Book.NewestOnTrunk.Configuration.Members.Any(member => member.Role == MemberRole.Witness) || _random.OneIn(2))
        {
            return all;
        }

        int core = all;
        foreach (SimulatedNode process in Nodes)
        {
            int without = core & ~(1 << process.Index);
            if ((process == Leader || !process.IsUp || _random.OneIn(2)) && IsQuorum(Enumerable.Range(0, Nodes.Count).Where(node => (without & (1 << node)) != 0)))
            {
                core = without;
            }
        }

        return core;
    }

    private bool Transfer(Transfer transfer)
    {
        if (Leader is not { } leader)
        {
            return false;
        }

        leader.TransferLeadership(GroupShape.Group, Nodes[transfer.Node].Node);
        return true;
    }

    private void RestartAfter(SimulatedNode process, TimeSpan down, ProcessVersion version) =>
        Events.Plan(Events.Now + down, () =>
        {
            // A failure from before the healing may come to light after it.
            if (!process.IsRunning && (!_machines.IsHealed || MustLive(process)))
            {
                Start(process, version);
            }
        });

    /// <summary>An operator stops a node and gives it a new replica, whatever lived there.</summary>
    private void Host(SimulatedNode process, ReplicaId replica)
    {
        if (_machines.IsHealed && !MustLive(process))
        {
            return;
        }

        process.Crash();
        process.Condition.Mend();
        process.Edits.Clear();
        process.Disk.WriteAnyway(
            process.Disk.OpenRegistry(),
            [
                .. process.Known.Select(former => new HostingEntry(former.Stream, HostingState.Discarded, "an operator replaced it")),
                new HostingEntry(new JournalStreamId(GroupShape.Group, replica), HostingState.Hosted, ""),
            ]);
        run.Observatory.Trace?.Note($"{process.Node} hosts {replica}");
        Start(process, ProcessVersion.Same);
    }

    private void Start(SimulatedNode process, ProcessVersion version)
    {
        if (process.Version == ProcessVersion.Later && version == ProcessVersion.Same)
        {
            run.Observatory.Marks.Mark(CoverageMark.LaterVersion);
        }

        process.Start(version);
    }
}
