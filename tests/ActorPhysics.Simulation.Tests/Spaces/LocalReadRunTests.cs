using ActorPhysics.Core.Quorums;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Spaces.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Spaces;

/// <summary>The nodes' own reads under faults, splits and transactions, with the quorums that no seed draws by itself.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class LocalReadRunTests
{
    private const ulong Purpose = 262;

    [Theory]
    [InlineData("all commit")]
    [InlineData("all elect")]
    [InlineData("primary")]
    [InlineData("witness")]
    [InlineData("zones")]
    public void Reads_on_followers_are_linearizable(string quorums)
    {
        int served = 0;
        for (ulong seed = 1; seed <= 4; seed++)
        {
            served += Count(Draw(seed, quorums), "FollowerCallServed");
        }

        Assert.NotEqual(0, served);
    }

    [Theory]
    [InlineData("all commit")]
    [InlineData("all in sync")]
    [InlineData("zones")]
    public void A_restored_group_that_needs_all_its_members_takes_in_a_late_node(string quorums)
    {
        IEnumerable<SpacePlan> plans = Enumerable.Range(1, 20)
            .Select(seed => Draw((ulong)seed, quorums) with { RestoredNodeDelay = TimeSpan.FromSeconds(5) });

        Assert.Contains(plans, plan => Count(plan, "Restored") > 0);
    }

    [Fact]
    public void The_one_world_judges_the_local_reads_of_a_later_build()
    {
        IEnumerable<SpacePlan> plans = Enumerable.Range(1, 200).Select(seed => WorldSwarm.Draw((ulong)seed))
            .Where(plan => plan.Entities is not null && plan.DeploymentAt is not null)
            .Select(plan => plan with { Entities = run => new ProbeWorkload(run, SeededRandom.For(plan.World.Seed, Purpose)) });

        Assert.Contains(true, plans.Take(8).Select(plan => Count(plan, "FollowerCallServedInLaterBuild") > 0));
    }

    /// <summary>These quorums promise nothing while a member is lost for good, so the world's faults all end.</summary>
    [Theory]
    [InlineData("all commit")]
    [InlineData("all elect")]
    [InlineData("primary")]
    [InlineData("witness")]
    [InlineData("zones")]
    public void The_one_world_judges_local_reads_with_each_kind_of_quorum_through_a_deployment(string quorums)
    {
        IEnumerable<SpacePlan> plans = Enumerable.Range(1, 1000).Select(seed => WorldSwarm.Draw((ulong)seed))
            .Where(plan => plan is { Entities: not null, DeploymentAt: not null, MinInSync: 0 })
            .Where(plan => plan is { BeginsWithOneCopy: false, ChangesReplicaCounts: false })
            .Select(plan => plan with { Outage = null, Entities = run => new ProbeWorkload(run, SeededRandom.For(plan.World.Seed, Purpose)) });

        Assert.NotEqual(0, plans.Take(3).Sum(plan => Count(With(plan, quorums), "FollowerCallServed")));
    }

    private static SpacePlan Draw(ulong seed, string quorums) =>
        With(EntitySwarm.Draw(seed, (run, random) => new ProbeWorkload(run, random)), quorums);

    private static SpacePlan With(SpacePlan plan, string quorums)
    {
        return quorums switch
        {
            "all commit" => plan with { Quorums = new FlexibleShape(ElectionSize: 2, CommitSize: 3) },
            "all elect" => plan with { Quorums = new FlexibleShape(ElectionSize: 3, CommitSize: 2) },
            "zones" => plan with { Quorums = new FailureDomainShape(ElectionDomains: 2, CommitDomains: 3) },
            "primary" => plan with { MinInSync = 2 },
            "all in sync" => plan with { MinInSync = 3 },
            _ => plan with { Replicas = 2, Witnesses = 1 },
        };
    }

    private static int Count(SpacePlan plan, string mark)
    {
        SimulationResult result = SpaceRun.Execute(plan).Outcome;
        Assert.True(result.IsClean, $"seed {plan.World.Seed}: {result.Diagnosis} {result.Undecided}");
        return result.Counts.FaultKinds.Where(count => count.Key == mark).Sum(count => count.Value);
    }
}
