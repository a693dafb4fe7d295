using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Simulation.Spaces.Entities.LongCalls;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>Draws short runs of the space <c>entities</c>, under the shipped config group.</summary>
internal static class EntitySwarm
{
    private const ulong Purpose = 110;
    private const ulong WorkloadPurpose = 111;
    private const ulong StoragePurpose = 119;
    private const ulong BacklogPurpose = 150;
    private const ulong MembersPurpose = 153;
    private const ulong ErrandsPurpose = 157;
    private const ulong TillsPurpose = 158;
    private const ulong WardsPurpose = 159;

    // A timer waits for the slowest clock, so the minutes of other runs would only add idle time.
    private const int ClockErrorDivisor = 30;

    private static readonly ControlWish[] Wishes = [ControlWish.Split, ControlWish.Split, ControlWish.Merge, ControlWish.Merge, ControlWish.Transfer, ControlWish.Replace];

    public static SpacePlan Draw(ulong seed) =>
        LongCallPlans.IsChosen(seed) ? LongCallPlans.Suit(Draw(seed, DrawWorkload)) : Draw(seed, DrawWorkload);

    /// <summary>Puts entities in the place of a plan's key-value space and its clients.</summary>
    internal static SpacePlan WithEntities(SpacePlan plan) => plan with
    {
        World = WithSmallClockErrors(plan.World) with
        {
            Clients = plan.World.Clients with { Count = 0 },
            EffectsPercent = 0,
            LivenessLimit = plan.World.LivenessLimit + TimeSpan.FromSeconds(30),
        },
        Kind = ShardingKind.Hash,
        MinInSync = 0,
        Storage = DrawStorage(plan.World.Seed),
        Entities = run => DrawWorkload(run, SeededRandom.For(plan.World.Seed, WorkloadPurpose)),
    };

    /// <param name="stretch">By which the faults last longer.</param>
    internal static SpacePlan Draw(ulong seed, Func<SpaceRun, SeededRandom, EntityWorkload> workload, int stretch = 1)
    {
        SeededRandom random = SeededRandom.For(seed, Purpose);
        var shape = new GroupShape(random.OneIn(4) ? 4 : 3);
        LineOptions options = DrawOptions(random);
        TimeSpan start = options.ElectionTimeoutMaximum + TimeSpan.FromMilliseconds(500);
        TimeSpan phase = stretch * random.Between(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(4));
        var world = new SimulationPlan
        {
            Seed = seed,
            Group = shape,
            Options = options,
            Network = Swarm.DrawNetwork(random),
            Disk = Swarm.DrawDisk(random),
            Clients = Swarm.DrawClients(random, options) with
            {
                Count = 0,
                Watchers = 0,
                ThinkTime = TimeSpan.FromMilliseconds(random.Between(50, 250)),
                AttemptTimeout = options.ElectionTimeoutMinimum / 2,
                MisdirectedPercent = random.Pick([0, 10]),
            },
            Clocks = Swarm.DrawClocks(random, shape.Nodes, options.ClockDrift),
            Faults =
            [
                .. FaultMix.Draw(random, shape, options, phase).Where(SpaceFaults.IsKnown).Select(fault => fault with { At = fault.At + start }),
            ],
            FaultPhase = start + phase,
            LivenessLimit = TimeSpan.FromSeconds(90),
            CalmPhase = TimeSpan.Zero,
        };
        ControlPlan control = ControlPlan.Draw(random, phase);
        control = control with
        {
            IsOfPolicy = true,
            ReportInterval = TimeSpan.FromMilliseconds(500),
            CourierBytesPerSecond = 64 * 1024 * 1024,
            Policy = control.Policy with { PlanEvery = TimeSpan.FromMilliseconds(250), AbsentAfter = TimeSpan.FromSeconds(3) },
            Changes = [.. Enumerable.Range(0, random.Below(5)).Select(_ => DrawChange(random, random.Between(start, start + phase))).OrderBy(change => change.At)],
        };
        (int shards, int pieceBytes) = (1 + random.Below(2), random.OneIn(2) ? 2048 : 256 * 1024);
        return new SpacePlan(WithSmallClockErrors(world), ShardingKind.Hash, shards, Replicas: 3, Changes: [], pieceBytes, control)
        {
            HasReliableClients = random.OneIn(3),
            Storage = DrawStorage(seed),
            Entities = run => workload(run, SeededRandom.For(seed, WorkloadPurpose)),
        };
    }

    private static EntityWorkload DrawWorkload(SpaceRun run, SeededRandom random) =>
        LongCallPlans.IsChosen(run.Plan.World.Seed) ? new LongCallWorkload(run, random)
        : SeededRandom.For(run.Plan.World.Seed, BacklogPurpose).OneIn(5) ? new BacklogWorkload(run, random)
        : SeededRandom.For(run.Plan.World.Seed, MembersPurpose).OneIn(3) ? new MemberWorkload(run, random)
        : SeededRandom.For(run.Plan.World.Seed, ErrandsPurpose).OneIn(4) ? new ErrandWorkload(run, random)
        : SeededRandom.For(run.Plan.World.Seed, TillsPurpose).OneIn(5) ? new TillWorkload(run, random)
        : SeededRandom.For(run.Plan.World.Seed, WardsPurpose).OneIn(5) ? new WardWorkload(run, random)
        : new ProbeWorkload(run, random);

    /// <summary>Mostly the disk, which is the default.</summary>
    private static StateStorage DrawStorage(ulong seed) =>
        SeededRandom.For(seed, StoragePurpose).OneIn(3) ? StateStorage.Memory : StateStorage.Disk;

    private static SimulationPlan WithSmallClockErrors(SimulationPlan world) => world with
    {
        Clocks = [.. world.Clocks.Select(clock => clock with { WallOffset = clock.WallOffset / ClockErrorDivisor })],
        Faults = [.. world.Faults.Select(fault => fault is WallJump jump ? jump with { By = jump.By / ClockErrorDivisor } : fault)],
    };

    /// <summary>A merge names the first shard, since the last has no neighbour to take.</summary>
    private static ControlChange DrawChange(SeededRandom random, TimeSpan at)
    {
        ControlWish wish = random.Pick(Wishes);
        return new ControlChange(at, wish, wish == ControlWish.Merge ? 0 : random.Below(1 << 20));
    }

    private static LineOptions DrawOptions(SeededRandom random)
    {
        TimeSpan heartbeat = TimeSpan.FromMilliseconds(100);
        return new LineOptions
        {
            HeartbeatInterval = heartbeat,
            ElectionTimeoutMinimum = heartbeat * 4,
            ElectionTimeoutMaximum = heartbeat * 8,
            LeaseDuration = heartbeat * 3,
            ClockDrift = new ClockDriftBound(100_000),
            QuiesceAfter = heartbeat * 3,
            AlignsHeartbeats = true,
            MaximumApplyEntries = random.OneIn(2) ? 2 : 128,
            SnapshotEveryBytes = random.OneIn(2) ? 100_000_000 : random.Between(4_000, 16_000),
        };
    }
}
