using System.Collections.Immutable;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Spaces.Control;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>
/// Makes the planned faults happen to nodes that host replicas of several groups, and mends all of them in the end. Damaged disks are left to the runs
/// of one group: what is promised then is promised to each group by itself.
/// </summary>
internal sealed class SpaceFaults(SpaceRun run)
{
    private readonly MachineFaults _machines = new(run.Cluster);
    private int _leadersStruck;

    public ImmutableSortedDictionary<string, int> Counts => _machines.Counts;

    public static bool IsKnown(Fault fault) =>
        fault is Crash or Pause or Partition or SlowLink or Reconnect or FullDisk or SlowDisk or FailedSync or FailingSnapshots or WallJump or Drift;

    public void PlanAll() => _machines.PlanAll(FindLeader, TryApply);

    /// <summary>The process ended itself because its journal failed.</summary>
    public void GaveUp(SimulatedNode node) => Restart(node, _machines.DownAfterGivingUp, ProcessVersion.Same);

    /// <summary>Everything is mended, and every node must live.</summary>
    public void Heal()
    {
        _machines.Heal();
        foreach (SimulatedNode node in run.InService.Where(node => !node.IsRunning))
        {
            node.Start(ProcessVersion.Same);
        }

        run.Cluster.Links.Healed();
        run.Trace?.Note("== healed: all nodes must live");
    }

    /// <summary>The node that leads the oldest group with a leader. Where that is the config group, the youngest has every second turn.</summary>
    private int FindLeader() => (run.Plan.Control is not null && _leadersStruck++ % 2 == 1 ? run.Groups.Reverse() : run.Groups)
        .Select(group => run.LeaderOf(group.Founding.Group)?.Node.Index ?? Fault.Leader).FirstOrDefault(node => node >= 0, Fault.Leader);

    private bool TryApply(Fault fault)
    {
        if (fault is Crash or FailedSync && run.Replacements?.LostMember is not null)
        {
            return false;
        }

        if (fault is Crash crash && run.Nodes[crash.Node] is { IsRunning: true } node)
        {
            Restart(node, crash.Down, crash.Version);
            return true;
        }

        return _machines.TryApply(fault);
    }

    public void Restart(SimulatedNode node, TimeSpan down, ProcessVersion version)
    {
        node.Crash();
        run.After(down, () =>
        {
            // A failure from before the healing may come to light after it.
            if (!node.IsRunning && run.InService.Contains(node))
            {
                if (!_machines.IsHealed && (run.Driver as ConfigDriver)?.Losses.TryLose(node) == true)
                {
                    _machines.Count("LostDisk");
                }

                node.Start(version);
            }
        });
    }
}
