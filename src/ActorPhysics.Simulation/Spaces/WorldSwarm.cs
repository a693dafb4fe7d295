using System.Collections.Immutable;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Placement;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Simulation.Spaces.Entities;
using ActorPhysics.Simulation.Spaces.Transactions;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>
/// Draws the one world: a cluster with several kinds of space at once, an operator who changes it all the time, random faults, and then one fault that
/// lasts. Each seed leaves some of it out (see <see cref="Swarm"/>).
/// </summary>
internal static class WorldSwarm
{
    private const ulong Purpose = 70;
    private const ulong BackupsPurpose = 76;
    private const ulong KindsPurpose = 80;
    private const ulong SicknessPurpose = 181;
    private const ulong DeploymentPurpose = 83;
    private const ulong EntitiesPurpose = 84;
    private const ulong CountsPurpose = 153;
    private const ulong SurgePurpose = 191;
    private const ulong ArchivePurpose = 171;
    private const ulong GrowthPurpose = 155;
    private const ulong SplitsPurpose = 156;

    public static SpacePlan Draw(ulong seed) => WrongClocks.MayAdd(
        WithSplits(WithGrowth(DrawWithRightClocks(seed), SeededRandom.For(seed, GrowthPurpose)), SeededRandom.For(seed, SplitsPurpose)));

    private static SpacePlan DrawWithRightClocks(ulong seed)
    {
        SeededRandom random = SeededRandom.For(seed, Purpose);
        ImmutableArray<Replacement> replacements = Replacements.Draw(random);
        var shape = new GroupShape(3 + random.Below(3), Spares: replacements.Count(each => each != Replacement.Disk));
        LineOptions options = DrawOptions(random);
        bool idles = random.OneIn(4);
        TimeSpan start = options.ElectionTimeoutMaximum, phase = random.Between(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(5));
        ClientPlan clients = Swarm.DrawClients(random, options);
        ControlPlan control = ControlPlan.Draw(random, phase);
        int minInSync = random.OneIn(4) ? 1 + random.Below(2) : 0;
        var outage = Outage.Draw(random, options, withChanges: !idles, isAssigned: minInSync > 0);
        SeededRandom sickness = SeededRandom.For(seed, SicknessPurpose);
        bool judgesFitness = !sickness.OneIn(4);
        outage = judgesFitness && sickness.OneIn(2) ? outage.WithSickness(sickness.Pick(Sickness.Kinds), options) : outage;
        var world = new SimulationPlan
        {
            Seed = seed,
            Group = shape,
            Options = options,
            Network = Swarm.DrawNetwork(random),
            Disk = Swarm.DrawDisk(random),
            Clients = clients with
            {
                Count = Math.Min(clients.Count, 3),
                Watchers = 0,
                ThinkTime = idles ? options.QuiesceAfter!.Value * 4 : clients.ThinkTime + options.HeartbeatInterval,
                AttemptTimeout = options.ElectionTimeoutMaximum,
                OperationDeadline = outage.Limit + options.ElectionTimeoutMaximum,
            },
            Clocks = Swarm.DrawClocks(random, shape.AllNodes, options.ClockDrift),
            Faults = [.. FaultMix.Draw(random, shape with { Spares = 0 }, options, phase).Where(SpaceFaults.IsKnown).Select(fault => fault with { At = fault.At + start })],
            FaultPhase = start + phase,
            LivenessLimit = TimeSpan.FromSeconds(60 + (15 * replacements.Length)),
            CalmPhase = TimeSpan.Zero,
        };
        var plan = new SpacePlan(
            OutsideEffects.MayAdd(world),
            random.OneIn(2) ? ShardingKind.Hash : ShardingKind.Ordered,
            Shards: 1 + random.Below(2),
            Replicas: 3,
            Changes: [],
            PieceBytes: random.OneIn(2) ? 1024 : 256 * 1024,
            control with
            {
                IsOfPolicy = true,
                ReportInterval = TimeSpan.FromMilliseconds(500),
                CourierBytesPerSecond = 64 * 1024 * 1024,
                Policy = control.Policy with { PlanEvery = TimeSpan.FromMilliseconds(500), AbsentAfter = TimeSpan.FromSeconds(2 + random.Below(4)), Plans = true },
                Changes = [.. control.Changes.Select(change => change with { At = change.At + start })],
            })
        {
            MinInSync = minInSync,
            HasSecondStreamSpace = random.OneIn(3),
            HasReliableClients = random.OneIn(2),
            HasSurge = SeededRandom.For(seed, SurgePurpose).OneIn(10),
            Replacements = replacements,
            Backups = DrawBackups(SeededRandom.For(seed, BackupsPurpose)),
            Outage = outage,
            JudgesFitness = judgesFitness,
            ChangesReplicaCounts = SeededRandom.For(seed, CountsPurpose).OneIn(3),
        };
        plan = WithOtherKinds(plan, SeededRandom.For(seed, KindsPurpose));
        plan = WithDeployment(plan, SeededRandom.For(seed, DeploymentPurpose));

        // Continuous backup refuses Byzantine groups.
        plan = plan with { HasArchive = plan is { Backups: 0, HasByzantineGroup: false } && SeededRandom.For(seed, ArchivePurpose).OneIn(2) };

        // Entities take backups of their own.
        if (plan.Backups == 0 && SeededRandom.For(seed, EntitiesPurpose).OneIn(2))
        {
            return EntitySwarm.WithEntities(plan);
        }

        return idles ? plan
            : random.OneIn(6) ? plan with { World = Swarm.WithLevels(plan.World) }
            : TransactionPlan.MayAdd(plan) is { Transactions: { } transactions } added
                ? added with { Transactions = transactions with { Clients = 2, ThinkTime = transactions.ThinkTime + (options.HeartbeatInterval * 2) } }
                : plan;
    }

    /// <summary>A Byzantine group keeps its members and their disks, and needs clocks within 15 s of each other. Its backups are not simulated.</summary>
    private static SpacePlan WithOtherKinds(SpacePlan plan, SeededRandom random)
    {
        plan = plan with { HasCausalSpace = random.OneIn(3) };
        return plan is { Nodes: >= BftGroup.MinMembers, Replacements.IsEmpty: true, Backups: 0 } && !random.OneIn(4)
            ? plan with { HasByzantineGroup = true, World = plan.World with { Faults = plan.World.Faults.RemoveAll(fault => fault is WallJump) } }
            : plan;
    }

    /// <summary>No peer may restart while a disk is being replaced.</summary>
    private static SpacePlan WithDeployment(SpacePlan plan, SeededRandom random) =>
        plan.Replacements.IsEmpty && random.OneIn(2) ? plan with { DeploymentAt = random.Between(TimeSpan.Zero, plan.World.FaultPhase) } : plan;

    /// <summary>A single copy does not outlive a lost disk, and a space that grows by itself refuses a lower number.</summary>
    private static SpacePlan WithGrowth(SpacePlan plan, SeededRandom random) =>
        plan is { Replacements.IsEmpty: true, ChangesReplicaCounts: false, MinInSync: <= 1, Backups: 0 } && random.OneIn(2)
            ? plan with { BeginsWithOneCopy = true, Control = plan.Control! with { Voters = 1 } }
            : plan;

    /// <summary>The sizes are those that the small states of a run pass through.</summary>
    private static SpacePlan WithSplits(SpacePlan plan, SeededRandom random)
    {
        if (plan.Kind != ShardingKind.Hash || !random.OneIn(3))
        {
            return plan;
        }

        var splits = new SplitPolicy
        {
            Spaces = [plan.Entities is null ? SpaceRun.SpaceName : EntityEnvelope.Name],
            SplitAbove = new ByteSize(random.Pick([100, 2_000, 1 << 20])),
            MostShards = 4,
            CalmPeriods = 1 + random.Below(3),
        };
        return plan with { Control = plan.Control! with { Policy = plan.Control.Policy with { Splits = splits } } };
    }

    private static int DrawBackups(SeededRandom random) => random.OneIn(3) ? 1 + random.Below(2) : 0;

    /// <summary>Quiescence is on, as it is by default, and the limits are loose enough to promise a time.</summary>
    private static LineOptions DrawOptions(SeededRandom random)
    {
        LineOptions options = Swarm.DrawOptions(random);
        return options with
        {
            QuiesceAfter = options.HeartbeatInterval * 3,
            AlignsHeartbeats = true,
            MaximumBatchEntries = Math.Max(options.MaximumBatchEntries, 8),
            MaximumBatchBytes = Math.Max(options.MaximumBatchBytes, 2_000),
            MaximumInFlightBytes = Math.Max(options.MaximumInFlightBytes, 8_000),
            MaximumUncommittedBytes = Math.Max(options.MaximumUncommittedBytes, 16_000),
            SnapshotEveryBytes = options.SnapshotEveryBytes * 2,
            SnapshotChunkBytes = Math.Max(options.SnapshotChunkBytes, 1_000),
        };
    }
}
