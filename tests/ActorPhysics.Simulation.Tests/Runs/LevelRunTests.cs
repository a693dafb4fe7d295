using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Tests.Runs;

public sealed class LevelRunTests
{
    [Fact]
    public void A_quorum_read_sees_what_a_crash_stop_group_acknowledged_before_it_was_durable()
    {
        SimulationResult result = SimulationRun.Execute(Swarm.WithLevels(Swarm.Draw(7100046)), KeyValueWorkload.Instance);
        Assert.True(result.IsClean, result.Diagnosis?.ToString());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void Runs_with_all_levels_are_clean_and_repeatable_and_serve_each_level(bool inSpaces)
    {
        SimulationResult[] results = [Run(1), Run(2), Run(3)];

        Assert.All(results, result => Assert.True(result.IsClean, $"seed {result.Plan.Seed}: {result.Diagnosis?.Root}"));
        Assert.Equal(results[0].TraceHash, Run(1).TraceHash);
        Assert.Superset(
            new HashSet<ConsistencyLevel> { ConsistencyLevel.Causal, ConsistencyLevel.BoundedStaleness, ConsistencyLevel.QuorumRead, ConsistencyLevel.WeakWrite },
            results.SelectMany(result => result.History.Operations).Where(operation =>
                operation.Outcome == RecordedOutcome.Ok).Select(operation => operation.Level).ToHashSet());

        SimulationResult Run(ulong seed) => inSpaces && SpaceSwarm.Draw(seed) is var space
            ? SpaceRun.Execute(space with { World = Swarm.WithLevels(space.World) }).Outcome
            : SimulationRun.Execute(Swarm.WithLevels(Swarm.Draw(seed)), KeyValueWorkload.Instance);
    }
}
