using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Plans;

/// <summary>Adds edited settings and restored disks to a share of the seeds. It has its own generator, so the rest of each plan is unchanged.</summary>
internal static class OperatorMistakes
{
    private const ulong Purpose = 21;
    private const int Share = 5;

    public static SimulationPlan MayAdd(SimulationPlan plan)
    {
        SeededRandom random = SeededRandom.For(plan.Seed, Purpose);
        if (!random.OneIn(Share))
        {
            return plan;
        }

        TimeSpan election = plan.Options.ElectionTimeoutMaximum;
        List<Fault> faults = [.. plan.Faults];
        for (int left = 2 + random.Below(6); left > 0; left--)
        {
            TimeSpan at = random.Between(TimeSpan.Zero, plan.FaultPhase);
            int node = random.OneIn(3) ? Fault.Leader : random.Below(plan.Group.AllNodes);
            faults.Add(random.OneIn(2)
                ? new EditedSettings(at, node, random.Pick(Enum.GetValues<SettingsEdit>()), random.Exponential(election))
                : new RestoredDisk(at, node, random.Between(election, election * 3), Empty: random.OneIn(3)));
        }

        return plan with { Faults = [.. faults.OrderBy(fault => fault.At)] };
    }
}
