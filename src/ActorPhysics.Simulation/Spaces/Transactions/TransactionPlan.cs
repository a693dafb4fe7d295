using System.Collections.Immutable;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces.Control;

namespace ActorPhysics.Simulation.Spaces.Transactions;

/// <summary>Clients that carry transactions out over the keys of two spaces, and die now and then.</summary>
/// <param name="Clients">So many at a time, each with one transaction at a time.</param>
/// <param name="ThinkTime">Between two transactions of a client, exponentially distributed around this.</param>
/// <param name="Deadline">What is not prepared by then is given up.</param>
/// <param name="DeathsPercent">Of all transactions: their client dies at one of its steps and never comes back; a new one takes its place.</param>
/// <param name="InDoubtAfter">For so long nodes trust clients to finish by themselves.</param>
internal sealed record TransactionPlan(int Clients, TimeSpan ThinkTime, TimeSpan Deadline, int DeathsPercent, TimeSpan InDoubtAfter)
{
    /// <summary>Any that nobody else has; this one leaves the seeds that tests name as they were.</summary>
    private const ulong Purpose = 38;
    private const int Share = 3;
    private const int LeastPipeline = 3;
    private const int LengthOfCommands = 5;
    private static readonly TimeSpan BetweenHandoffs = TimeSpan.FromMilliseconds(400);

    /// <summary>All jumps of wall clocks together; what is left to the bound is for the clocks' offsets.</summary>
    private static readonly TimeSpan MostJumps = TimeSpan.FromMilliseconds(TransactionLimits.MaxAheadMs * 0.6);

    /// <summary>Whether most adds of transfers want no result.</summary>
    public bool SharesKeys { get; init; }

    /// <summary>Whether about half of the transactions that write use snapshot isolation.</summary>
    internal bool UsesSnapshotIsolation { get; init; }

    /// <summary>Gives transactions to a share of the spaces. They are drawn from a generator of their own, so the other seeds are what they were.</summary>
    internal static SpacePlan MayAdd(SpacePlan plan)
    {
        SeededRandom random = SeededRandom.For(plan.World.Seed, Purpose);
        if (!random.OneIn(Share))
        {
            return plan;
        }

        var transactions = new TransactionPlan(
            2 + random.Below(5),
            random.Between(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(200)),
            random.Between(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(4)),
            random.Pick([0, 10, 30, 60]),
            random.Between(TimeSpan.FromMilliseconds(200), TimeSpan.FromSeconds(2)));
        return plan with
        {
            Transactions = transactions with { SharesKeys = plan.World.Seed % 2 == 0, UsesSnapshotIsolation = plan.World.Seed % 4 < 2 },
            Control = random.OneIn(2) ? plan.Control : AddHandoffs(plan.Control!, random, plan.World.FaultPhase),
            World = KeepTogether(plan.World) with { LivenessLimit = plan.World.LivenessLimit + TimeSpan.FromSeconds(10), Options = MakeRoom(plan.World.Options) },
        };
    }

    /// <summary>Keys change their groups all the time, so that handoffs meet transactions.</summary>
    private static ControlPlan AddHandoffs(ControlPlan plan, SeededRandom random, TimeSpan phase)
    {
        ImmutableArray<ControlChange>.Builder changes = plan.Changes.ToBuilder();
        for (TimeSpan at = TimeSpan.FromSeconds(2); at < phase; at += random.Exponential(BetweenHandoffs))
        {
            changes.Add(new ControlChange(at, random.OneIn(2) ? ControlWish.Split : ControlWish.Merge, random.Below(1 << 20)));
        }

        return plan with { Changes = [.. changes.OrderBy(change => change.At)] };
    }

    /// <summary>Bounds that are tight for plain commands let hardly a transaction through, whose commands are several times as long.</summary>
    private static LineOptions MakeRoom(LineOptions options) => options with
    {
        MaximumBatchEntries = Math.Max(options.MaximumBatchEntries, LeastPipeline),
        MaximumInFlightBatches = Math.Max(options.MaximumInFlightBatches, LeastPipeline),
        MaximumBatchBytes = options.MaximumBatchBytes * LengthOfCommands,
        MaximumInFlightBytes = options.MaximumInFlightBytes * LengthOfCommands,
        MaximumUncommittedBytes = options.MaximumUncommittedBytes * LengthOfCommands,
    };

    /// <summary>
    /// Clocks of a cluster are less than <see cref="TransactionLimits.MaxAheadMs"/> apart. Where they are not, a group waits until its own has reached the time of a
    /// commit, and nothing is promised about how long that takes.
    /// </summary>
    private static SimulationPlan KeepTogether(SimulationPlan world)
    {
        TimeSpan jumps = world.Faults.OfType<WallJump>().Aggregate(TimeSpan.Zero, (sum, jump) => sum + jump.By.Duration());
        double share = jumps > MostJumps ? MostJumps / jumps : 1;
        ImmutableArray<Fault> faults = [.. world.Faults.Select(fault => fault is WallJump jump ? jump with { By = jump.By * share } : fault)];
        return world with { Faults = faults, Clocks = [.. world.Clocks.Select(clock => clock with { WallOffset = clock.WallOffset / 4 })] };
    }
}
