using ActorPhysics.Simulation.Causal;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Causal;

public sealed class CausalRunTests
{
    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void Replicas_converge_and_sessions_stay_causal_under_every_kind_of_fault()
    {
        SimulationResult[] results = [.. Enumerable.Range(1, 40).Select(seed => CausalRun.Execute((ulong)seed))];

        Assert.All(results, result => Assert.True(result.IsClean, $"seed {result.Plan.Seed}: {result.Diagnosis}"));
        Assert.Superset(
            new HashSet<string> { "partition", "restore", "wipe", "lost-journal", "lost-snapshots", "lost-registry", "damage", "leave", "remove", "state-transfer", "write-refused" },
            results.SelectMany(result => result.Counts.FaultKinds.Keys).ToHashSet());
        Assert.Superset(
            new HashSet<string>
            {
                "Increment gcounter", "Increment pncounter", "Enable ewflag", "Disable ewflag", "Add gset", "Add orset", "Remove orset", "Assign", "Assign mvregister", "Custom marks", "Delete",
            },
            results.SelectMany(result => result.Counts.FaultKinds.Keys).ToHashSet());
        Assert.True(results.Sum(result => result.Counts.Ok) > 2000);
    }

    [Fact]
    public void A_seed_repeats() => Assert.Equal(CausalRun.Execute(7).TraceHash, CausalRun.Execute(7).TraceHash);
}
