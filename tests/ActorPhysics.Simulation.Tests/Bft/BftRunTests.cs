using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Simulation.Bft;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Bft;

public sealed class BftRunTests
{
    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void A_group_is_safe_and_live_with_f_faulty_members()
    {
        SimulationResult[] results = [.. Enumerable.Range(1, 40).Select(seed => BftRun.Execute((ulong)seed))];

        Assert.All(results, result => Assert.True(result.IsClean, $"seed {result.Plan.Seed}: {result.Diagnosis}"));
        Assert.Superset(
            new HashSet<string> { "twins", "withholding", "replay", "forgery", "false-snapshot", "censorship", "crash-all", "partition", "wipe", "key-replaced", "rival-locks" },
            results.SelectMany(result => result.Counts.FaultKinds.Keys).ToHashSet());
        Assert.True(results.Sum(result => result.Counts.Elections) > 20);
    }

    [Fact]
    public void One_more_faulty_member_forks_the_log() =>
        Assert.Contains(Symptom.TrunkRewritten, Enumerable.Range(1, 200).Select(seed => BftRun.Execute((ulong)seed, faulty: 2).Diagnosis?.Root.Symptom));

    [Fact]
    public void A_seed_repeats() => Assert.Equal(BftRun.Execute(7).TraceHash, BftRun.Execute(7).TraceHash);
}
