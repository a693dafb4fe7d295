namespace ActorPhysics.Simulation.Plans;

/// <summary>Something that goes wrong at a planned moment. Nodes are counted from 0; <see cref="Leader"/> is whichever leads then.</summary>
/// <param name="At">After the beginning.</param>
public abstract record Fault(TimeSpan At)
{
    /// <summary>Stands for the node that leads when the fault happens; when none does, nothing happens.</summary>
    public const int Leader = -1;
}

/// <summary>The process dies and is started again after <paramref name="Down"/>. What was not durable may be lost.</summary>
/// <param name="Version">What is started is a later version, which writes more than this one reads.</param>
internal sealed record Crash(TimeSpan At, int Node, TimeSpan Down, ProcessVersion Version = ProcessVersion.Same) : Fault(At);

/// <summary>Whoever is the next to stand for election dies in the middle of it, and is started again after <paramref name="Down"/>.</summary>
/// <param name="After">How long it has been a candidate then.</param>
/// <param name="Within">Who stands later than that lives.</param>
internal sealed record CandidateCrash(TimeSpan At, TimeSpan After, TimeSpan Down, TimeSpan Within) : Fault(At);

/// <summary>The process does nothing for a while and does not know it.</summary>
/// <param name="MidTurn">It stops in the middle of its work, the next time that it looks at its clock, and not between two pieces of it.</param>
internal sealed record Pause(TimeSpan At, int Node, TimeSpan For, bool MidTurn) : Fault(At);

/// <summary>
/// No message from a node in <paramref name="From"/> reaches one in <paramref name="To"/>; both are sets of nodes, one bit each. Where one of them is
/// empty it stands for the leader alone, and the other for those of its nodes that do not lead.
/// </summary>
/// <param name="BothWays">Nor the other way round.</param>
/// <param name="Noticed">The connections break, and both ends hear of it at once.</param>
internal sealed record Partition(TimeSpan At, int From, int To, bool BothWays, TimeSpan For, bool Noticed = false) : Fault(At);

/// <summary>One link is slow and loses more than others.</summary>
internal sealed record SlowLink(TimeSpan At, int From, int To, TimeSpan Extra, int DropsPerMillion, TimeSpan For) : Fault(At);

/// <summary>The connection between two nodes breaks and is made again; what was under way is lost.</summary>
internal sealed record Reconnect(TimeSpan At, int A, int B) : Fault(At);

/// <summary>The disk has no room.</summary>
internal sealed record FullDisk(TimeSpan At, int Node, TimeSpan For) : Fault(At);

/// <summary>The disk is that many times slower.</summary>
internal sealed record SlowDisk(TimeSpan At, int Node, int Factor, TimeSpan For) : Fault(At);

/// <summary>The next sync fails. The process gives up and is started again after <paramref name="Down"/>.</summary>
internal sealed record FailedSync(TimeSpan At, int Node, TimeSpan Down) : Fault(At);

/// <summary>The process dies, and a record that was durable is found damaged when it is started again.</summary>
/// <param name="Misdirected">Another record is in its place, instead of flipped bits.</param>
internal sealed record DamagedJournal(TimeSpan At, int Node, bool Misdirected, TimeSpan Down) : Fault(At);

/// <summary>A bit flips in the node's newest snapshot.</summary>
internal sealed record DamagedSnapshot(TimeSpan At, int Node) : Fault(At);

/// <summary>Snapshots cannot be written.</summary>
internal sealed record FailingSnapshots(TimeSpan At, int Node, TimeSpan For) : Fault(At);

/// <summary>The wall clock jumps.</summary>
internal sealed record WallJump(TimeSpan At, int Node, TimeSpan By) : Fault(At);

/// <summary>The monotonic clock runs at another rate from now on.</summary>
internal sealed record Drift(TimeSpan At, int Node, int PartsPerMillion) : Fault(At);

/// <summary>Clients only read for a while. What they have begun to write goes on.</summary>
internal sealed record Lull(TimeSpan At, TimeSpan For) : Fault(At);

/// <summary>An operator asks whoever leads to hand over to a node.</summary>
internal sealed record Transfer(TimeSpan At, int Node) : Fault(At);

/// <summary>
/// An operator wants the group to have these members, each on a node of the set, with new replicas where there are none. It asks whoever leads,
/// naming the ConfigEpoch that it sees there, again and again for a while.
/// </summary>
/// <param name="Voters">One bit for each node.</param>
/// <param name="For">For so long the operator goes on asking when it is refused, or has no answer.</param>
/// <param name="Learners">One bit for each node.</param>
/// <param name="Witnesses">One bit for each node.</param>
/// <param name="Outdated">It names the ConfigEpoch before that, once.</param>
/// <param name="SameNames">It gives a node whose replica was removed that replica's id again.</param>
internal sealed record ChangeMembers(
    TimeSpan At, int Voters, TimeSpan For, int Learners = 0, int Witnesses = 0, bool Outdated = false, bool SameNames = false) : Fault(At);

/// <summary>From now on the disk acknowledges syncs that it does not carry out. Outside of every failure model: data may be lost.</summary>
internal sealed record LyingDisk(TimeSpan At, int Node, TimeSpan For) : Fault(At);

/// <summary>An operator stops a node, edits its settings and starts it after <paramref name="Down"/>. A refused edit is undone.</summary>
internal sealed record EditedSettings(TimeSpan At, int Node, SettingsEdit Edit, TimeSpan Down) : Fault(At);

/// <summary>An operator restarts a node to copy its disk, and puts that copy back <paramref name="After"/> later.</summary>
/// <param name="Empty">An empty disk is put in instead.</param>
internal sealed record RestoredDisk(TimeSpan At, int Node, TimeSpan After, bool Empty = false) : Fault(At);

/// <summary>What <see cref="EditedSettings"/> changes.</summary>
internal enum SettingsEdit
{
    /// <summary>The node lists itself as the group's only founder.</summary>
    Founders,

    /// <summary>One session at a time, which expires at once.</summary>
    Sessions,

    /// <summary>A lease half as long as that of the other nodes.</summary>
    Lease,
}

/// <summary>Which version of the program a process runs.</summary>
internal enum ProcessVersion
{
    Same,

    /// <summary>One whose records and messages have fields that the others do not know.</summary>
    Later,
}
