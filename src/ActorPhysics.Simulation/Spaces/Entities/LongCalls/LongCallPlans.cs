using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Spaces.Entities.LongCalls;

/// <summary>Chooses the seeds of the <see cref="LongCallWorkload"/>, and suits the faults of a short run to it.</summary>
internal static class LongCallPlans
{
    private const ulong ChoicePurpose = 242;
    private const ulong FaultsPurpose = 209;

    public static bool IsChosen(ulong seed) => SeededRandom.For(seed, ChoicePurpose).OneIn(8);

    public static TimeSpan MaxSilenceIn(SimulationPlan world) =>
        TimeSpan.FromSeconds(Math.Max(4, Math.Ceiling(world.Options.ElectionTimeoutMaximum.TotalSeconds * 5)));

    /// <summary>Without faults, nothing excuses a repeat. The usual faults are too short for an attempt to be given up.</summary>
    public static SpacePlan Suit(SpacePlan plan)
    {
        SimulationPlan world = plan.World;
        SeededRandom random = SeededRandom.For(world.Seed, FaultsPurpose);
        if (random.OneIn(3))
        {
            return plan with
            {
                World = world with { Faults = [], Network = world.Network with { DropsPerMillion = 0 } },
                DeploymentAt = random.OneIn(2) ? world.FaultPhase : null,
            };
        }

        TimeSpan length = random.Between(MaxSilenceIn(world), MaxSilenceIn(world) * 2);
        int node = random.Below(plan.Nodes);
        Fault lasting = random.Below(4) switch
        {
            0 => new Crash(world.FaultPhase, node, length * random.Fraction()),
            1 => new Pause(world.FaultPhase, node, length, MidTurn: random.OneIn(2)),
            _ => new Partition(world.FaultPhase, 1 << node, ((1 << plan.Nodes) - 1) & ~(1 << node), BothWays: true, length, random.OneIn(2)),
        };
        return plan with { World = world with { Faults = [.. world.Faults, lasting], FaultPhase = world.FaultPhase + length } };
    }
}
