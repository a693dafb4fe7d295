using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Spaces;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class BackupRunTests
{
    [Fact]
    public void A_backup_taken_under_faults_and_transactions_restores_as_one_consistent_cut()
    {
        string[] wanted = ["RestoredOntoOtherNodeCount", "CrashAtFirstStart", "BackupClientDied", "TransactionOverGroups", "Append", "Split"];
        var happened = new HashSet<string>(StringComparer.Ordinal);
        foreach (SpacePlan plan in Plans().Take(40).TakeWhile(_ => !happened.IsSupersetOf(wanted)))
        {
            SpaceResult result = SpaceRun.Execute(plan);

            Assert.True(result.Outcome.Diagnosis is null, $"seed {plan.World.Seed}: {result.Outcome.Diagnosis}");
            Assert.Equal(1, result.Outcome.Counts.FaultKinds["Restored"]);
            happened.UnionWith(result.Outcome.Counts.FaultKinds.Where(count => count.Value > 0).Select(count => count.Key));
        }

        Assert.Empty(wanted.Except(happened, StringComparer.Ordinal));
    }

    [Fact]
    public void A_run_with_backups_and_its_restore_repeat_line_by_line()
    {
        string first = TraceOf(Plans().First());

        Assert.Contains("is restored onto", first, StringComparison.Ordinal);
        Assert.Equal(first, TraceOf(Plans().First()));
    }

    private static string TraceOf(SpacePlan plan)
    {
        using var trace = new StringWriter();
        SpaceRun.Execute(plan, trace);
        return trace.ToString();
    }

    private static IEnumerable<SpacePlan> Plans() => Enumerable.Range(1, 10_000).Select(seed => WorldSwarm.Draw((ulong)seed))
        .Where(plan => plan is { Backups: > 0, Replacements.IsEmpty: true, World.EffectsPercent: 0 })
        .Select(plan => plan with { Outage = null });
}
