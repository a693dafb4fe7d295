using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Spaces.Transactions;
using ActorPhysics.Simulation.World;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Spaces;

public sealed class SnapshotIsolationRunTests
{
    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void Snapshot_transactions_commit_conflict_and_skew_under_faults_and_lose_no_update()
    {
        HashSet<string> missing = ["IsolatedCommit", "IsolatedConflict", "WriteSkew"];
        IEnumerable<SpacePlan> plans = Enumerable.Range(1, 3000).Select(seed => SpaceSwarm.Draw((ulong)seed))
            .Where(plan => plan is { Transactions: { UsesSnapshotIsolation: true, Clients: >= 5, DeathsPercent: <= 10 }, World.EffectsPercent: 0 });
        foreach (SpacePlan plan in plans.TakeWhile((_, done) => done < 2 || missing.Count > 0))
        {
            SimulationResult result = SpaceRun.Execute(plan).Outcome;
            Assert.True(result.IsClean, $"seed {plan.World.Seed}: {result.Diagnosis}");
            missing.RemoveWhere(kind => result.Counts.FaultKinds.GetValueOrDefault(kind) > 0);
        }

        Assert.Empty(missing);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Write_skew_is_allowed_only_under_snapshot_isolation(bool isIsolated)
    {
        var judge = new IsolationJudge(
            [Committed(1, isIsolated, [("x", ""), ("y", "")], ("x", 1)), Committed(2, isIsolated, [("x", ""), ("y", "")], ("y", 2)), Committed(3, true, [("x", ",1"), ("y", ",2")])],
            default);

        Assert.Equal(isIsolated, judge.Judge().Evidence.Count == 0);
        Assert.True(judge.HasWriteSkew);
    }

    [Fact]
    public void A_lost_update_is_refused() =>
        AssertRefused("lost-update", Committed(1, true, [("x", "")], ("x", 1)), Committed(2, true, [("x", "")], ("x", 2)));

    [Fact]
    public void A_fractured_read_is_refused() =>
        AssertRefused("G-single", Committed(1, true, [("x", ""), ("y", "")], ("x", 1), ("y", 2)), Committed(2, true, [("x", ",1"), ("y", "")]), Committed(3, true, [("y", ",2")]));

    private static void AssertRefused(string anomaly, params TransactionRecord[] records)
    {
        Evidence found = Assert.Single(new IsolationJudge(records, default).Judge().Evidence);
        Assert.StartsWith(anomaly, found.Detail, StringComparison.Ordinal);
    }

    /// <summary>All are concurrent.</summary>
    private static TransactionRecord Committed(int process, bool isIsolated, (string Key, string List)[] reads, params (string Key, ulong Element)[] appends)
    {
        var record = new TransactionRecord(process, default)
        {
            IsSnapshotIsolated = isIsolated,
            Outcome = RecordedOutcome.Ok,
            Ended = default(WorldTime) + TimeSpan.FromSeconds(1)
        };
        record.Reads.AddRange(reads);
        record.Appends.AddRange(appends);
        return record;
    }
}
