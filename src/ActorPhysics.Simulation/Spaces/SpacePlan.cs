using System.Collections.Immutable;
using ActorPhysics.Core.Space;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Simulation.Spaces.Entities;
using ActorPhysics.Simulation.Spaces.Transactions;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>
/// Everything that a run of a sharded space is made of: a world of nodes with its faults and clients, the groups that own the space in the
/// beginning, and what becomes of the shards meanwhile. Two runs of equal plans are equal, event by event.
/// </summary>
/// <param name="World">Nodes, network, disks, clocks, clients and faults. Its group says only how many nodes there are.</param>
/// <param name="Kind">How the space lays its keys out.</param>
/// <param name="Shards">How many groups own the space in the beginning.</param>
/// <param name="Replicas">Of each group, on as many nodes.</param>
/// <param name="Changes">By time.</param>
/// <param name="PieceBytes">What a courier carries at once.</param>
/// <param name="Control">How the shipped config group runs the space; null where a stand-in drives <paramref name="Changes"/>.</param>
internal sealed record SpacePlan(
    SimulationPlan World, ShardingKind Kind, int Shards, int Replicas, ImmutableArray<ShardChange> Changes, int PieceBytes, ControlPlan? Control = null)
{
    /// <summary>Who carries transactions out; null where nobody does.</summary>
    public TransactionPlan? Transactions { get; init; }

    /// <summary>Above 0, the space runs the <c>stream</c> machine, for so many persistent entities.</summary>
    public int StreamEntities { get; init; }

    /// <summary>When a second process takes over some of the entities, once. Null: two processes compete for all of them throughout.</summary>
    internal TimeSpan? TakeoverAt { get; init; }

    /// <summary>If set, the space is <c>entities</c>, and this creates its application.</summary>
    internal Func<SpaceRun, EntityWorkload>? Entities { get; init; }

    /// <summary>Where the space keeps its state. On disk, a crash loses all of it but the checkpoints.</summary>
    internal StateStorage Storage { get; init; }

    /// <summary>Above 0, the space has assigned authority. The other spaces of the run stay elected.</summary>
    public int MinInSync { get; init; }

    /// <summary>The quorums of the space, unless it has a <see cref="MinInSync"/>. It needs the config group.</summary>
    internal Core.Quorums.QuorumShape Quorums { get; init; } = Core.Quorums.MajorityShape.Instance;

    /// <summary>The voters of each shard that keep no state, beside its replicas. It needs the config group.</summary>
    internal int Witnesses { get; init; }

    /// <summary>How many of a hundred crashes cost the node the disk of its primary-backup replicas.</summary>
    internal int LostDisksPercent { get; init; }

    /// <summary>Whether a space of streams runs beside the key-value space.</summary>
    internal bool HasSecondStreamSpace { get; init; }

    /// <summary>Whether a causal space runs beside the key-value space.</summary>
    internal bool HasCausalSpace { get; init; }

    /// <summary>Whether the first four nodes are the members of a Byzantine group.</summary>
    internal bool HasByzantineGroup { get; init; }

    /// <summary>Whether the clients' connections lose nothing, as over TCP. Otherwise they are like Akka.Remote's.</summary>
    internal bool HasReliableClients { get; init; }

    /// <summary>What an operator replaces, in this order. Each new node is one of the world's spares.</summary>
    internal ImmutableArray<Replacement> Replacements { get; init; } = [];

    /// <summary>When an operator begins to restart the nodes in turn with a later version; null for never. It excludes replacements.</summary>
    internal TimeSpan? DeploymentAt { get; init; }

    /// <summary>How many backups an operator begins under faults. Above 0, one more follows the healing, and one is restored. Needs a space that comes from the settings.</summary>
    internal int Backups { get; init; }

    /// <summary>How long after the others the third node of a restored cluster starts. If set, no node crashes there.</summary>
    internal TimeSpan? RestoredNodeDelay { get; init; }

    /// <summary>Whether continuous backup runs, and a random restore point is tried. It excludes <see cref="Backups"/>.</summary>
    internal bool HasArchive { get; init; }

    /// <summary>Whether an operator changes the space's number of replicas under faults.</summary>
    internal bool ChangesReplicaCounts { get; init; }

    /// <summary>Whether a <see cref="Surge"/> comes before the lasting fault.</summary>
    internal bool HasSurge { get; init; }

    /// <summary>Whether a config group of fewer than three founders takes further voters by itself.</summary>
    internal bool AutoGrow { get; init; } = true;

    /// <summary>Whether the space is created with one replica, and must grow to <see cref="Replicas"/> by itself.</summary>
    internal bool BeginsWithOneCopy { get; init; }

    /// <summary>Whether slow and stalled nodes give up their leaders. Without that, faults meet more leaders.</summary>
    internal bool JudgesFitness { get; init; }

    /// <summary>The fault that follows the healing; null for none.</summary>
    internal Outage? Outage { get; init; }

    public int Nodes => World.Group.Nodes;
}

/// <summary>What is wanted of a shard.</summary>
internal enum ShardWish
{
    /// <summary>Its upper part goes to a group that is founded for it.</summary>
    Split,

    /// <summary>Its group takes over the next shard.</summary>
    Merge,

    /// <summary>All of it goes to a group that is founded for it.</summary>
    Rehome,

    /// <summary>One of its group's replicas is replaced by a new one on another node.</summary>
    MoveReplica,
}

/// <summary>A wish at its moment. Where it cannot be met then (the shard is in the middle of another change, or is the only one), nothing happens.</summary>
/// <param name="Shard">By place in the map, counted around.</param>
internal sealed record ShardChange(TimeSpan At, ShardWish Wish, int Shard);
