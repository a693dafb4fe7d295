using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Runs;

[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class LogCacheRunTests
{
    [Fact]
    public void Runs_with_a_small_log_cache_are_clean_and_repeatable()
    {
        SimulationPlan[] plans = [.. Enumerable.Range(1, 14).Select(seed => Swarm.WithLogCache(Swarm.Draw((ulong)seed)))];

        SimulationResult[] results = [.. plans.Select(Run)];

        Assert.All(results, result => Assert.True(result.IsClean, $"seed {result.Plan.Seed}: {result.Diagnosis?.Root}"));
        Assert.Equal(results[0].TraceHash, Run(plans[0]).TraceHash);
        Assert.Contains(results, result => result.TraceHash != Run(result.Plan with { LogCacheBytes = 0 }).TraceHash);
    }

    private static SimulationResult Run(SimulationPlan plan) => SimulationRun.Execute(plan, KeyValueWorkload.Instance);
}
