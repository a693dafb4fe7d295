using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Spaces;

public sealed class WorldKindsTests
{
    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void A_causal_space_outlives_a_drained_node_a_dead_node_and_a_lost_disk()
    {
        SimulationResult[] results = [.. Enum.GetValues<Replacement>().Select(what => Run(plan => plan is { HasCausalSpace: true, Nodes: 3, Replacements: [var first, ..] } && first == what))];

        Assert.All(results, result => Assert.True(result.Counts.FaultKinds["CausalCall"] > 0));
        Assert.Contains(results, result => result.Counts.FaultKinds["CausalMembersChanged"] > 0);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void A_Byzantine_group_and_a_causal_space_serve_during_every_kind_of_lasting_fault()
    {
        SimulationResult[] results = [.. Enum.GetValues<OutageKind>().Select(kind => Run(plan => plan is { HasByzantineGroup: true, HasCausalSpace: true } && plan.Outage?.Kind == kind))];

        Assert.All(results, result => Assert.True(result.Counts.FaultKinds["ByzantineCall"] > 0 && result.Counts.FaultKinds["CausalCall"] > 0));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void A_seed_with_both_repeats()
    {
        static bool HasBoth(SpacePlan plan) => plan is { HasByzantineGroup: true, HasCausalSpace: true };

        Assert.Equal(Run(HasBoth).TraceHash, Run(HasBoth).TraceHash);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void Entities_outlive_a_drained_node_a_dead_node_and_a_lost_disk() => Assert.All(Enum.GetValues<Replacement>(), what =>
    {
        SimulationResult result = Run(plan => plan is { Entities: not null, Nodes: 3, Replacements: [var only] } && only == what);

        Assert.Equal(1, result.Counts.FaultKinds[$"Replaced{what}"]);
        Assert.True(result.Counts.Ok > 0);
    });

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void A_deployment_stops_each_node_in_order_and_then_the_new_build_rewrites_the_entities()
    {
        SimulationResult result = Run(plan => plan is { Entities: not null, Nodes: 3, DeploymentAt: not null }, withoutFaults: true);

        Assert.Equal(3, result.Counts.FaultKinds["OrderlyStop"]);
        Assert.True(result.Counts.FaultKinds["SweptPage"] > 0);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void An_operator_changes_the_number_of_replicas_and_the_shards_follow()
    {
        // The operator asks only while it is idle, which it seldom is during a deployment.
        SimulationResult result = Run(
            plan => plan is { ChangesReplicaCounts: true, Replacements.IsEmpty: true, Nodes: 3, DeploymentAt: null },
            withoutFaults: true);

        Assert.True(result.Counts.FaultKinds["SetReplicas"] > 0);
        Assert.True(result.Counts.FaultKinds["AddReplica"] > 0);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void A_cluster_that_begins_with_single_copies_grows_by_itself()
    {
        SimulationResult result = Run(plan => plan is { BeginsWithOneCopy: true, Nodes: 3 });

        Assert.Equal(1, result.Counts.FaultKinds["SetReplicas"]);
    }

    [Fact]
    public void Shards_split_without_an_operator()
    {
        SimulationResult result = Run(plan => plan is { Shards: 1, Nodes: 3, Replacements.IsEmpty: true, Outage.Changes.IsEmpty: true }
            && plan.Control is { Policy.Splits: { Spaces.IsEmpty: false, SplitAbove.Bytes: > 2_000 } } control
            && !control.Changes.Any(change => change.Wish is ControlWish.Split or ControlWish.Merge));

        Assert.True(result.Counts.FaultKinds["Split"] > 0);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void A_single_copy_fires_no_timer_early_when_its_node_restarts_cut_off_and_with_a_clock_that_is_ahead()
    {
        SimulationResult result = SpaceRun.Execute(WorldSwarm.Draw(792000165)).Outcome;

        Assert.True(result.IsClean, $"{result.Diagnosis}");
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void A_causal_client_leaves_a_replica_whose_disk_hangs()
    {
        SimulationResult result = Run(plan => plan is { World.Seed: 34, HasCausalSpace: true, Outage.Kind: OutageKind.HungDisk });

        Assert.True(result.Counts.FaultKinds["CausalCall"] > 0);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void A_surge_is_answered_in_part_and_refused_in_part(bool ofEntities)
    {
        SimulationResult result = Run(plan => plan.HasSurge && (plan.Entities is not null) == ofEntities);

        Assert.True(result.Counts.FaultKinds["SurgeAnswered"] > 0 && result.Counts.FaultKinds["SurgeRefused"] > 0);
    }

    /// <summary>Runs the first plan that fits, and requires it to be clean.</summary>
    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void A_replica_whose_leader_lost_the_change_that_would_add_it_does_not_hold_up_a_deployment()
    {
        SimulationResult result = SpaceRun.Execute(WorldSwarm.Draw(383489175634)).Outcome;

        Assert.True(result.IsClean, $"{result.Diagnosis}");
    }

    private static SimulationResult Run(Func<SpacePlan, bool> fits, bool withoutFaults = false)
    {
        SpacePlan plan = Enumerable.Range(1, 10_000).Select(seed => WorldSwarm.Draw((ulong)seed)).First(fits);
        SimulationResult result = SpaceRun.Execute(withoutFaults ? plan with { World = plan.World with { Faults = [] } } : plan).Outcome;
        Assert.True(result.IsClean, $"seed {result.Plan.Seed}: {result.Diagnosis}");
        return result;
    }
}
