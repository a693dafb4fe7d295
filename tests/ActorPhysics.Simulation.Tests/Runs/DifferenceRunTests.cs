using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Runs;

public sealed class DifferenceRunTests
{
    private const string Installed = "snapshot installed over a log";

    [Fact]
    public void A_replica_that_differs_takes_the_state_of_its_leader_although_it_has_the_log()
    {
        SimulationPlan calm = Calm.Plan(1);

        SimulationResult differing = Run(calm with { DifferencesPercent = 100 });

        Assert.True(differing.IsClean, differing.Diagnosis?.Root.ToString());
        Assert.Contains(Installed, differing.Marks.Hit);
        Assert.DoesNotContain(Installed, Run(calm).Marks.Hit);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void Runs_with_faults_and_a_replica_that_differs_are_clean() => Assert.All(
        Enumerable.Range(1, 15).Select(seed => Run(Swarm.WithDifferences(Swarm.Draw((ulong)seed)))),
        result => Assert.True(result.IsClean, $"seed {result.Plan.Seed}: {result.Diagnosis?.Root}"));

    private static SimulationResult Run(SimulationPlan plan) => SimulationRun.Execute(plan, KeyValueWorkload.Instance);
}
