using System.Collections.Immutable;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Runs;

/// <summary>Applies the faults that every kind of run survives unconditionally, and mends them. Faults that destroy something are the run's own.</summary>
internal sealed class MachineFaults(SimulatedCluster cluster)
{
    private readonly Tally _tally = new();

    public bool IsHealed { get; private set; }

    public ImmutableSortedDictionary<string, int> Counts => _tally.Counts;

    /// <summary>How long a node stays down after its journal failed.</summary>
    public TimeSpan DownAfterGivingUp { get; private set; } = TimeSpan.FromMilliseconds(100);

    private IReadOnlyList<SimulatedNode> Nodes => cluster.Nodes;

    /// <param name="leader">The node that a fault means by "whoever leads"; <see cref="Fault.Leader"/> if there is none.</param>
    /// <param name="tryApply">Gets each fault at its time, with nodes in place of "whoever leads".</param>
    public void PlanAll(Func<int> leader, Func<Fault, bool> tryApply)
    {
        foreach (Fault planned in cluster.Plan.Faults)
        {
            cluster.Events.Plan(default(WorldTime) + planned.At, () =>
            {
                if (!IsHealed && FaultNodes.Resolve(planned, leader) is { } fault && tryApply(fault))
                {
                    Count(fault.GetType().Name);
                    cluster.Trace?.Struck(fault);
                }
            });
        }
    }

    public void Count(string fault) => _tally.Add(fault);

    /// <summary>Mends the network and the disks. The run starts the nodes that must live, and then calls <see cref="Network.NodeLinks.Healed"/>.</summary>
    public void Heal()
    {
        IsHealed = cluster.Outside.IsHealed = true;
        cluster.Network.Heal();
        foreach (SimulatedNode node in Nodes)
        {
            node.Condition.Mend();
            SetFailingSnapshots(node, fails: false);
        }
    }

    /// <summary>Does something later, unless the healing comes first.</summary>
    public void Later(TimeSpan after, Action undo) => cluster.Events.Plan(cluster.Events.Now + after, () =>
    {
        if (!IsHealed)
        {
            undo();
        }
    });

    public bool TryApply(Fault fault)
    {
        switch (fault)
        {
            case Pause { MidTurn: true } pause when Nodes[pause.Node].IsRunning:
                Nodes[pause.Node].Clock.StallAtNextLook = pause.For;
                return true;
            case Pause pause when Nodes[pause.Node].IsRunning:
                Nodes[pause.Node].Pause(pause.For);
                return true;
            case Partition partition:
                IReadOnlyList<(int From, int To)> cut = cluster.Links.Cut(partition);
                Later(partition.For, () => cluster.Links.Mend(cut));
                return cut.Count > 0;
            case SlowLink slow when slow.From != slow.To:
                cluster.Network.Slow(slow.From, slow.To, slow.Extra, slow.DropsPerMillion);
                Later(slow.For, () => cluster.Network.Slow(slow.From, slow.To, TimeSpan.Zero, 0));
                return true;
            case Reconnect reconnect when reconnect.A != reconnect.B:
                cluster.Links.Break(reconnect.A, reconnect.B);
                return true;
            case WallJump jump:
                Nodes[jump.Node].Clock.WallOffset += jump.By;
                return true;
            case Drift drift:
                Nodes[drift.Node].Drift(drift.PartsPerMillion);
                return true;
            default:
                return TryApplyToDisk(fault);
        }
    }

    private static void SetFailingSnapshots(SimulatedNode node, bool fails)
    {
        foreach (SimulatedDisk stream in node.Disk.Streams)
        {
            stream.Snapshots.FailsWrites = fails;
        }
    }

    private bool TryApplyToDisk(Fault fault)
    {
        switch (fault)
        {
            case FullDisk full:
                Nodes[full.Node].Condition.IsFull = true;
                Later(full.For, () => Nodes[full.Node].Condition.IsFull = false);
                return true;
            case SlowDisk slow:
                Nodes[slow.Node].Condition.Slowness = slow.Factor;
                Later(slow.For, () => Nodes[slow.Node].Condition.Slowness = 1);
                return true;
            case FailedSync failed when Nodes[failed.Node].IsRunning:
                DownAfterGivingUp = failed.Down;
                Nodes[failed.Node].Condition.FailsNextSync = true;
                return true;
            case FailingSnapshots failing:
                SetFailingSnapshots(Nodes[failing.Node], fails: true);
                Later(failing.For, () => SetFailingSnapshots(Nodes[failing.Node], fails: false));
                return true;
            case LyingDisk lying:
                Nodes[lying.Node].Condition.LiesAboutSync = true;
                Later(lying.For, () => Nodes[lying.Node].Condition.LiesAboutSync = false);
                return true;
            default:
                return false;
        }
    }
}
