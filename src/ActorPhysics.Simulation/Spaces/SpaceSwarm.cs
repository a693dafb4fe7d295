using System.Collections.Immutable;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Simulation.Spaces.Transactions;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>Draws plans of sharded spaces from seeds, each with some kinds of faults and some kinds of changes (as <see cref="Swarm"/> does for one group).</summary>
internal static class SpaceSwarm
{
    private const ulong Purpose = 6;
    private const ulong ControlPurpose = 8;
    private const ulong StreamsPurpose = 23;
    private const ulong TakeoverPurpose = 25;
    private const ulong AssignedPurpose = 61;

    /// <summary>Half of the spaces are run by the shipped config group, the others by the stand-in, which asks for what that never would.</summary>
    public static SpacePlan Draw(ulong seed)
    {
        SeededRandom control = SeededRandom.For(seed, ControlPurpose);
        return control.OneIn(2) ? DrawControlled(seed, control) : DrawMoved(seed);
    }

    /// <summary>A space of streams whose shards the stand-in changes, with two competing writers for each entity.</summary>
    public static SpacePlan DrawStreams(ulong seed, int entities)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(entities);
        SeededRandom random = SeededRandom.For(seed, StreamsPurpose);
        SpacePlan plan = DrawAny(seed, random, nodes: 3 + random.Below(3), TimeSpan.FromSeconds(-3));

        // The drawn sizes suit a state of ten short keys, and streams only grow.
        LineOptions options = plan.World.Options;
        int Scale(long size) => (int)Math.Max(size, Math.Min(size * entities, 1024 * 1024));
        return plan with
        {
            StreamEntities = entities,
            PieceBytes = Scale(plan.PieceBytes * 4),
            World = plan.World with
            {
                Clients = plan.World.Clients with { Count = 0 },
                Options = options with
                {
                    SnapshotEveryBytes = Scale(options.SnapshotEveryBytes / 8),
                    SnapshotChunkBytes = Scale(options.SnapshotChunkBytes * 4),
                    MaximumBatchEntries = Scale(options.MaximumBatchEntries),
                    MaximumBatchBytes = Scale(options.MaximumBatchBytes),
                    MaximumInFlightBytes = Scale(options.MaximumInFlightBytes),
                    MaximumUncommittedBytes = options.MaximumUncommittedBytes * entities,
                },
                LivenessLimit = plan.World.LivenessLimit + TimeSpan.FromSeconds(60),
            },
        };
    }

    /// <summary>One partition of the nodes, while a second process takes over entities that the first still runs. Short enough for many seeds with many entities.</summary>
    public static SpacePlan DrawTakeover(ulong seed, int entities)
    {
        SeededRandom random = SeededRandom.For(seed, TakeoverPurpose);
        SpacePlan plan = DrawStreams(seed, entities);
        TimeSpan election = plan.World.Options.ElectionTimeoutMaximum, at = election * 2, length = random.Between(election / 2, election * 2);
        int all = (1 << plan.Nodes) - 1, side = random.OneIn(2) ? 0 : 1 + random.Below(all - 1);
        return plan with
        {
            TakeoverAt = at,
            Changes = [],
            World = plan.World with
            {
                Faults = [new Partition(at, side, all & ~side, BothWays: !random.OneIn(4), length, Noticed: random.OneIn(2))],
                FaultPhase = at + length,
                CalmPhase = TimeSpan.Zero,
                Clients = plan.World.Clients with { MisdirectedPercent = 0 },
                Options = plan.World.Options with { SnapshotEveryBytes = 100_000_000 },
            },
        };
    }

    /// <summary>A small primary-backup space under the shipped config group. Some seeds add lost disks, moves and splits, transactions with an elected space, effects or levels.</summary>
    public static SpacePlan DrawAssigned(ulong seed)
    {
        SeededRandom random = SeededRandom.For(seed, AssignedPurpose);
        SpacePlan plan = DrawAny(seed, random, nodes: 3 + random.Below(2), TimeSpan.FromSeconds(-3));
        int replicas = random.Pick([1, 2, 2, 2, 2, 3, 3, 3]);
        ControlPlan control = ControlPlan.Draw(random, plan.World.FaultPhase);
        SimulationPlan world = OutsideEffects.MayAdd(plan.World);

        // Faults begin when the space is about to be founded.
        TimeSpan start = (world.Options.ElectionTimeoutMinimum / 2) + TimeSpan.FromMilliseconds(700);
        bool idles = random.OneIn(4);
        world = world with
        {
            Faults = [.. world.Faults.Select(fault => fault with { At = fault.At + start })],
            FaultPhase = world.FaultPhase + start,
            CalmPhase = TimeSpan.Zero,
            Clients = world.Clients with { Count = Math.Min(world.Clients.Count, 3), ThinkTime = (world.Clients.ThinkTime + world.Options.HeartbeatInterval) * (idles ? 6 : 1) },
            Options = world.Options with { QuiesceAfter = idles || random.OneIn(2) ? world.Options.HeartbeatInterval * 3 : null, LeaseReads = !random.OneIn(4) },
            LivenessLimit = world.LivenessLimit + TimeSpan.FromSeconds(40),
        };
        plan = plan with
        {
            World = world with { Clients = world.Clients with { LeaseReadsPercent = world.Options.LeaseReads ? world.Clients.LeaseReadsPercent : 0 } },
            Shards = 1,
            Replicas = replicas,
            MinInSync = random.OneIn(3) ? Math.Min(2, replicas) : 1,
            Changes = [],
            Control = control with
            {
                IsOfPolicy = true,
                ReportInterval = TimeSpan.FromMilliseconds(500),
                Policy = control.Policy with { PlanEvery = TimeSpan.FromMilliseconds(200), AbsentAfter = TimeSpan.FromMilliseconds(1500) },
                Changes = random.OneIn(2) ? [] : [.. control.Changes.Where(change => change.Wish != ControlWish.CreateOther).Select(change => change with { At = change.At + start })],
            },
        };
        plan = random.Below(8) switch
        {
            0 or 1 => TransactionPlan.MayAdd(plan),
            2 => plan with { World = Swarm.WithLevels(plan.World) },
            _ => plan,
        };
        return plan with { LostDisksPercent = random.Pick([0, 50, 100]) };
    }

    private static SpacePlan DrawControlled(ulong seed, SeededRandom random)
    {
        // It takes a while until nodes are known and the space is founded.
        SpacePlan plan = DrawAny(seed, random, nodes: 3 + random.Below(4), TimeSpan.FromSeconds(random.Below(8)));
        return TransactionPlan.MayAdd(plan with
        {
            Shards = 1 + random.Below(4),
            Changes = [],
            Control = ControlPlan.Draw(random, plan.World.FaultPhase),
            World = OutsideEffects.MayAdd(plan.World) with { LivenessLimit = plan.World.LivenessLimit + TimeSpan.FromSeconds(40) },
        });
    }

    private static SpacePlan DrawMoved(ulong seed)
    {
        SeededRandom random = SeededRandom.For(seed, Purpose);
        return DrawAny(seed, random, nodes: 3 + random.Below(3), TimeSpan.Zero);
    }

    private static SpacePlan DrawAny(ulong seed, SeededRandom random, int nodes, TimeSpan more)
    {
        var shape = new GroupShape(nodes);
        LineOptions options = Swarm.DrawOptions(random);
        TimeSpan phase = random.Between(TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(12)) + more;
        var world = new SimulationPlan
        {
            Seed = seed,
            Group = shape,
            Options = options,
            Network = Swarm.DrawNetwork(random),
            Disk = Swarm.DrawDisk(random),
            Clients = Swarm.DrawClients(random, options) with { Watchers = 0 },
            Clocks = Swarm.DrawClocks(random, nodes, options.ClockDrift),
            MaximumIntakeBatchBytes = random.OneIn(4) ? 200 + random.Below(600) : 512 * 1024,
            Faults = [.. FaultMix.Draw(random, shape, options, phase).Where(SpaceFaults.IsKnown)],
            FaultPhase = phase,
            LivenessLimit = TimeSpan.FromSeconds(15) + (options.ElectionTimeoutMaximum * 30),
        };
        return new SpacePlan(
            world,
            random.OneIn(2) ? ShardingKind.Hash : ShardingKind.Ordered,
            Shards: 1 + random.Below(3),
            Replicas: 3,
            DrawChanges(random, phase),
            PieceBytes: random.OneIn(2) ? 20 + random.Below(400) : 256 * 1024);
    }

    private static ImmutableArray<ShardChange> DrawChanges(SeededRandom random, TimeSpan phase)
    {
        ShardWish[] wishes = [.. Enum.GetValues<ShardWish>().Where(_ => !random.OneIn(4)).DefaultIfEmpty(ShardWish.Split)];
        TimeSpan mean = random.Between(TimeSpan.FromMilliseconds(300), TimeSpan.FromSeconds(2));
        ImmutableArray<ShardChange>.Builder changes = ImmutableArray.CreateBuilder<ShardChange>();
        for (TimeSpan at = random.Exponential(mean); at < phase; at += random.Exponential(mean))
        {
            changes.Add(new ShardChange(at, wishes[random.Below(wishes.Length)], random.Below(8)));
        }

        return changes.ToImmutable();
    }
}
