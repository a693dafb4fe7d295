namespace ActorPhysics.Simulation.Plans;

/// <summary>Which nodes a fault speaks of.</summary>
internal static class FaultNodes
{
    /// <summary>One bit for each node that the fault names; none for whichever leads.</summary>
    public static int Of(Fault fault) => fault switch
    {
        Crash crash => Bit(crash.Node),
        CandidateCrash or Lull => 0,
        Pause pause => Bit(pause.Node),
        Partition partition => partition.From | partition.To,
        SlowLink slow => (1 << slow.From) | (1 << slow.To),
        Reconnect reconnect => (1 << reconnect.A) | (1 << reconnect.B),
        FullDisk full => Bit(full.Node),
        SlowDisk slow => Bit(slow.Node),
        FailedSync failed => Bit(failed.Node),
        DamagedJournal damaged => Bit(damaged.Node),
        DamagedSnapshot damaged => Bit(damaged.Node),
        FailingSnapshots failing => Bit(failing.Node),
        WallJump jump => Bit(jump.Node),
        Drift drift => Bit(drift.Node),
        Transfer transfer => Bit(transfer.Node),
        ChangeMembers change => change.Voters | change.Learners | change.Witnesses,
        LyingDisk lying => Bit(lying.Node),
        EditedSettings edited => Bit(edited.Node),
        RestoredDisk restored => Bit(restored.Node),
        _ => throw new ArgumentException($"{fault.GetType().Name} is not known here", nameof(fault)),
    };

    /// <summary>The fault in a world where the nodes outside of <paramref name="left"/> do not exist; null when nothing of it is left.</summary>
    public static Fault? Within(Fault fault, int left) => fault switch
    {
        // An empty side is the leader's; one that became empty is gone.
        Partition partition when IsGone(partition.From, left) || IsGone(partition.To, left) => null,
        Partition partition => partition with { From = partition.From & left, To = partition.To & left },
        ChangeMembers change when (change.Voters & left) == 0 => null,
        ChangeMembers change => change with { Voters = change.Voters & left, Learners = change.Learners & left, Witnesses = change.Witnesses & left },
        _ => (Of(fault) & ~left) == 0 ? fault : null,
    };

    /// <summary>The fault with a node in place of "whoever leads"; null if it names the leader and there is none.</summary>
    /// <param name="findLeader">Asked only if the fault names the leader.</param>
    public static Fault? Resolve(Fault fault, Func<int> findLeader)
    {
        Func<int, Fault>? on = fault switch
        {
            Crash { Node: Fault.Leader } crash => leader => crash with { Node = leader },
            Pause { Node: Fault.Leader } pause => leader => pause with { Node = leader },
            FullDisk { Node: Fault.Leader } full => leader => full with { Node = leader },
            SlowDisk { Node: Fault.Leader } slow => leader => slow with { Node = leader },
            FailedSync { Node: Fault.Leader } failed => leader => failed with { Node = leader },
            DamagedJournal { Node: Fault.Leader } damaged => leader => damaged with { Node = leader },
            DamagedSnapshot { Node: Fault.Leader } damaged => leader => damaged with { Node = leader },
            FailingSnapshots { Node: Fault.Leader } failing => leader => failing with { Node = leader },
            WallJump { Node: Fault.Leader } jump => leader => jump with { Node = leader },
            Drift { Node: Fault.Leader } drift => leader => drift with { Node = leader },
            LyingDisk { Node: Fault.Leader } lying => leader => lying with { Node = leader },
            EditedSettings { Node: Fault.Leader } edited => leader => edited with { Node = leader },
            RestoredDisk { Node: Fault.Leader } restored => leader => restored with { Node = leader },
            Partition { From: 0 } cut => leader => cut with { From = 1 << leader, To = cut.To & ~(1 << leader) },
            Partition { To: 0 } cut => leader => cut with { From = cut.From & ~(1 << leader), To = 1 << leader },
            _ => null,
        };
        return on is null ? fault : findLeader() is >= 0 and int found ? on(found) : null;
    }

    private static bool IsGone(int side, int left) => side != 0 && (side & left) == 0;

    private static int Bit(int node) => node == Fault.Leader ? 0 : 1 << node;
}
