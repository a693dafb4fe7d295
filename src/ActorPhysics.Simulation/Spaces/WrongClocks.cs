using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>Adds clocks that are far wrong for a while to half of the plans of the one world. Other jumps stay near the bound on skew.</summary>
internal static class WrongClocks
{
    private const ulong Purpose = 131;

    // If all clocks went further, sessions would expire, which the models of the groups do not foresee.
    private static readonly TimeSpan MostOfAll = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan[] Errors = [TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(90), TimeSpan.FromDays(1), TimeSpan.FromDays(365)];

    public static SpacePlan MayAdd(SpacePlan plan)
    {
        SeededRandom random = SeededRandom.For(plan.World.Seed, Purpose);
        if (plan.HasByzantineGroup || random.OneIn(2))
        {
            return plan;
        }

        SimulationPlan world = plan.World;
        TimeSpan error = random.Pick(Errors);
        TimeSpan from = random.Between(world.FaultPhase / 4, world.FaultPhase * 0.7);
        TimeSpan until = random.Between(from, world.FaultPhase * 0.99);
        int node = random.Below(plan.Nodes);

        // Timers may be early if a node that has just started hears only one that is behind.
        bool hasTimers = plan.Entities is not null;
        TimeSpan errorOfAll = error < MostOfAll ? error : MostOfAll;
        Fault[] jumps = random.Below(5) switch
        {
            0 => [new WallJump(from, node, error)],
            1 => ThereAndBack(node, error),
            2 => ThereAndBack(node, hasTimers ? error : -error),
            3 => AllThereAndBack(errorOfAll),
            _ => AllThereAndBack(hasTimers ? -errorOfAll : errorOfAll),
        };
        return plan with { World = world with { Faults = [.. world.Faults.Concat(jumps).OrderBy(fault => fault.At)] } };

        Fault[] ThereAndBack(int index, TimeSpan by) => [new WallJump(from, index, by), new WallJump(until, index, -by)];

        Fault[] AllThereAndBack(TimeSpan by) => [.. Enumerable.Range(0, world.Clocks.Length).SelectMany(each => ThereAndBack(each, by))];
    }

    /// <summary>Whether most clocks are wrong at some time, so that logs are set back.</summary>
    public static bool OutvoteTheTruth(SimulationPlan world) =>
        world.Faults.OfType<WallJump>().Where(IsFar).DistinctBy(jump => jump.Node).Count() > 1;

    /// <summary>How far a clock that is not far wrong can be ahead of true time.</summary>
    public static TimeSpan MostLeadIn(SimulationPlan world) => world.Faults.OfType<WallJump>()
        .Where(jump => !IsFar(jump) && jump.By > TimeSpan.Zero)
        .Aggregate(world.Clocks.Max(clock => clock.WallOffset), (lead, jump) => lead + jump.By);

    /// <summary>Whether only a wrong majority can have given a node this error.</summary>
    public static bool IsErrorOfAll(SimulationPlan world, TimeSpan error) => error.Duration() > Errors[0] / 2 && OutvoteTheTruth(world);

    private static bool IsFar(WallJump jump) => jump.By.Duration() >= Errors[0];
}
