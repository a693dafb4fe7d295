using ActorPhysics.Simulation.Escrow;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Crdts;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class EscrowRunTests
{
    [Fact]
    public void Rights_are_conserved_under_every_kind_of_fault()
    {
        SimulationResult[] runs = [.. Enumerable.Range(1, 150).Select(seed => EscrowRun.Execute((ulong)seed))];

        Assert.All(runs, run => Assert.True(run.IsClean, $"seed {run.Plan.Seed}: {run.Diagnosis}"));
        Assert.True(runs.Average(run => run.Counts.Ok) > 10);
        Assert.Equal(
            ["crash", "damage", "duplicate", "false-recovery", "ledger-restart", "loss", "lost-journal", "lost-registry", "lost-snapshots", "partition", "restore", "truncation", "wipe"],
            runs.SelectMany(run => run.Counts.FaultKinds.Keys).Distinct().Order(StringComparer.Ordinal));
        Assert.Equal(runs[0].TraceHash, EscrowRun.Execute(1).TraceHash);
    }
}
