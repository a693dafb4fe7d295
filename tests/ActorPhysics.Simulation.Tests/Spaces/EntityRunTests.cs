using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Spaces.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Spaces;

public sealed class EntityRunTests
{
    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void The_seeds_are_clean_and_meet_every_feature_of_entities()
    {
        HashSet<string> missing = new(StringComparer.Ordinal)
        {
            "TwoActivations", "Crash", "Partition", "WallJump", "Split", "Merge", "Restored", "CallRefused", "CallInDoubt", "HandlerFailed", "KeyRepeated", "KeyReused", "Deletion",
            "TimerFired", "MessageHandled", "AnswerHandled", "TransactionCommitted", "WatchResumed", "Lookup", "ListAtOneMoment",
            "TillsAudited", "WardsAudited",
            "UniqueValueRefused", "OrderedQuery", "Erased", "EventConsumed", "QuestionAnswered", "QuestionTimedOut", "ProcessBegun", "JobStarted",
            "AttemptBooked", "KeyAtLimit", "BatchAtLimit", "ChildrenJoined", "CallsJoined",
            "EarlyAnswer", "RunAcrossShards", "RunWithinShard", "DeliveryWithinShard", "LateWorkRequeued", "PeriodMissed",
            "FollowerCallServed", "FollowerCallForwarded", "FollowerQueryServed", "FollowerQueryForwarded",
        };

        // Seed 87 has processes. Few runs requeue late work, and seed 22 does so with the probes.
        IEnumerable<SpacePlan> plans = Enumerable.Range(1, 60).Prepend(87).Select(seed => EntitySwarm.Draw((ulong)seed))
            .Prepend(EntitySwarm.Draw(22, (run, random) => new ProbeWorkload(run, random)));
        foreach (SpacePlan plan in plans.TakeWhile(_ => missing.Count > 0))
        {
            SimulationResult result = SpaceRun.Execute(plan).Outcome;

            Assert.True(result.IsClean, $"seed {plan.World.Seed}: {result.Diagnosis} {result.Undecided}");
            missing.ExceptWith(result.Counts.FaultKinds.Where(count => count.Value > 0).Select(count => count.Key));
        }

        Assert.Empty(missing);
    }

    [Fact]
    public void Queries_in_transactions_of_handlers_and_callers_fit_a_serial_order()
    {
        foreach (ulong seed in Enumerable.Range(1, 12)
            .Select(seed => (ulong)seed))
        {
            SpacePlan plan = EntitySwarm.Draw(seed, (run, random) => new WardWorkload(run, random));
            SimulationResult result = SpaceRun.Execute(plan).Outcome;

            Assert.True(result.IsClean, $"seed {seed}: {result.Diagnosis} {result.Undecided}");
            Assert.True(result.Counts.FaultKinds["WardsAudited"] > 0);
        }
    }

    [Fact]
    public void A_shard_that_is_merged_away_before_its_checkpoint_is_written_warns_of_nothing()
    {
        using var trace = new StringWriter();

        Assert.Null(SpaceRun.Execute(EntitySwarm.Draw(228), trace).Outcome.Diagnosis);
        Assert.DoesNotMatch("logs: .*snapshot could not be", trace.ToString());
    }

    [Fact]
    public void A_timer_is_not_early_if_the_clock_steps_back_while_its_handler_waits_for_a_thread() => Assert.All<ulong>([1, 2, 3], seed =>
    {
        SpacePlan plan = EntitySwarm.Draw(seed);
        IEnumerable<Fault> steps =
            from step in Enumerable.Range(0, 100)
            from node in Enumerable.Range(0, plan.Nodes)
            select new WallJump(TimeSpan.FromMilliseconds(1000 + (20 * step)), node, TimeSpan.FromSeconds(step % 2 == 0 ? -1 : 1));

        Assert.Null(SpaceRun.Execute(plan with { World = plan.World with { Faults = [.. steps] } }).Outcome.Diagnosis);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_timer_is_not_early_if_one_clock_is_far_ahead(int node)
    {
        SpacePlan plan = EntitySwarm.Draw(seed: 1);
        Fault jump = new WallJump(plan.World.FaultPhase / 2, node, TimeSpan.FromSeconds(20));

        SimulationResult result = SpaceRun.Execute(plan with { World = plan.World with { Faults = [jump] } }).Outcome;

        Assert.True(result.IsClean, $"{result.Diagnosis} {result.Undecided}");
        Assert.True(result.Counts.FaultKinds["TimerFired"] > 0);
    }
}
