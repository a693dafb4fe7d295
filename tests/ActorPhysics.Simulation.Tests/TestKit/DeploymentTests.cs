using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.TestKit;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.TestKit;

/// <summary>The test kit runs versions, upgrades, splits and transactions.</summary>
public sealed class DeploymentTests
{
    private static readonly string[] Owners = ["anna", "ben", "carla", "dora", "emil"];

    [Fact]
    public void A_right_machine_passes_splits_merges_and_transactions() => Assert.Equal(8, TestOf(() => new Wallets()).EmittingTo("payments").Seeds(1, 8).Run().Seeds);

    [Theory]
    [InlineData(typeof(PartitionThrows), "no partition yet")]
    [InlineData(typeof(PartitionLosesAKey), "Partition must remove and return")]
    [InlineData(typeof(PartitionKeepsACopy), "Partition must remove and return")]
    [InlineData(typeof(PartitionAssumesHashes), "Ordered sharding")]
    [InlineData(typeof(AbsorbThrows), "no absorb yet")]
    [InlineData(typeof(AbsorbReplaces), "Absorb must add")]
    [InlineData(typeof(MiddleKeyThrows), "MiddleKey threw")]
    [InlineData(typeof(CommandReadsOtherKeys), "only the state of its own key")]
    [InlineData(typeof(ForkThrows), "no fork yet")]
    [InlineData(typeof(ForkIsEmpty), "A fork has another state")]
    [InlineData(typeof(ForkIsItself), "Fork must return a new instance")]
    [InlineData(typeof(ForkSharesAList), "on a fork changes the original")]
    [InlineData(typeof(ObjectionComesAfterAChange), "aborted, the state is wrong")]
    [InlineData(typeof(QueryOpensAWallet), "changes the state")]
    [InlineData(typeof(CaptureForgetsAField), "Capture must write every field")]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void A_mistake_is_found_without_being_asked(Type machine, string finding) => AssertFails(TestOf(() => (Wallets)Activator.CreateInstance(machine)!), finding);

    [Fact]
    public void A_machine_is_split_only_in_the_kinds_of_space_that_its_test_names() =>
        Assert.True(TestOf(() => new PartitionAssumesHashes()).ShardedBy(ShardingKind.Hash).Run().Answered > 0);

    [Fact]
    public void An_effect_to_an_unknown_destination_fails() => AssertFails(TestOf(() => new Wallets()).EmittingTo("payment"), "an effect to 'payments'");

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void Under_faults_a_command_waits_for_its_version_and_the_specification_sees_the_raise()
    {
        HashSet<int> versions = [];
        SimulationTest.Of(() => new WalletsWithFee()).Version(2)
            .Drawing((random, _, _) => new Pay("anna", random.Between(-30, 50)))
            .JudgedBy(0L, (cents, context, pay) =>
            {
                versions.Add(context.MachineVersion);
                long next = cents + pay.Cents - (pay.Cents < 0 && context.MachineVersion >= 2 ? 1 : 0);
                return next < 0 ? (cents, new Paid(IsDone: false, cents)) : (next, new Paid(IsDone: true, next));
            })
            .With(plan => plan with { FaultPhase = TimeSpan.FromSeconds(2), EffectsPercent = 0 })
            .Seeds(1, 6)
            .Run();

        Assert.Contains(2, versions);
    }

    [Fact]
    public void A_group_that_cannot_raise_its_version_for_want_of_a_member_is_no_failure_of_the_machine() => Assert.Equal(
        6,
        TestOf(() => new WalletsWithFee()).With(plan => plan with { FaultPhase = TimeSpan.Zero, LivenessLimit = TimeSpan.FromSeconds(3) }).Seeds(1, 6).Run().Seeds);

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    public void A_test_that_names_no_version_reaches_a_branch_that_no_command_asks_for(int version) =>
        AssertFails(TestOf(() => new Branching(version, () => throw new InvalidOperationException("the new branch"))), "the new branch");

    [Fact]
    public void A_machine_may_reject_versions_that_it_does_not_know() =>
        Assert.True(TestOf(() => new Branching(3, () => throw new NotSupportedException())).Run().Answered > 0);

    [Fact]
    public void A_command_above_the_named_version_is_refused() => Assert.Contains(
        "needs version 2, and the test names version 1",
        Assert.Throws<InvalidOperationException>(() => TestOf(() => new WalletsWithFee()).Version(1).Run()).Message,
        StringComparison.Ordinal);

    [Fact]
    public void A_versioned_change_upgrades() => Assert.True(TestOf(() => new WalletsWithFee()).UpgradingFrom(() => new Wallets()).Run().Answered > 0);

    [Fact]
    public void A_change_without_a_version_fails_the_upgrade() =>
        AssertFails(TestOf(() => new WalletsWithFee(feeFrom: 1)).UpgradingFrom(() => new Wallets()), "before the version is raised");

    [Fact]
    public void A_change_behind_a_version_that_is_in_force_already_fails_the_upgrade() =>
        AssertFails(TestOf(() => new WalletsWithFee()).Version(2).UpgradingFrom(TestOf(() => new WalletsWithFee(feeFrom: 3)).Version(2)), "before the version is raised");

    [Fact]
    public void The_previous_class_may_have_other_types_and_a_result_may_gain_a_member() =>
        Assert.True(TestOf(() => new Wallets()).UpgradingFrom(() => new FirstWallets()).Run().Answered > 0);

    [Fact]
    public void Other_effects_fail_the_upgrade() => AssertFails(TestOf(() => new Wallets()).UpgradingFrom(() => new FirstWallets(emits: false)), "to 'payments'");

    [Fact]
    public void A_snapshot_of_another_shape_fails_the_upgrade() =>
        AssertFails(TestOf(() => new Wallets()).UpgradingFrom(() => new FirstWallets(capturesPairs: true)), "cannot read the previous class's snapshot");

    [Fact]
    public void A_part_of_another_shape_fails_the_upgrade() => AssertFails(TestOf(() => new Wallets()).UpgradingFrom(() => new PartitionLosesAKey()), "absorbed the keys of the previous one");

    [Fact]
    public void Commands_that_only_one_class_reads_fail_the_upgrade()
    {
        AssertFails(TestOf(() => new Wallets()).UpgradingFrom(() => new Tally()), "the previous class halts on it");
        AssertFails(TestOf(() => new Wallets()).UpgradingFrom(SimulationTest.Of(() => new Tally()).Drawing((_, _, _) => new Add("a", 1))), "The new class cannot read Add");
    }

    internal static SimulationTest<Pay, Paid, CentsOf, long> TestOf(Func<Wallets> create) => SimulationTest.Of(create, "wallets")
        .Drawing((random, _, _) => new Pay(random.Pick(Owners), random.Between(-40, 50)))
        .Asking((random, _, _) => new CentsOf(random.OneIn(5) ? null : random.Pick(Owners)))
        .With(plan => Calm.Plan(plan.Seed) with { FaultPhase = TimeSpan.FromSeconds(1), CalmPhase = TimeSpan.Zero })
        .Shrinking(null)
        .Seeds(1, 3);

    private static void AssertFails(SimulationTest<Pay, Paid, CentsOf, long> test, string finding)
    {
        string message = Assert.Throws<SimulationFailedException>(() => test.Run()).Message;
        Assert.True(message.Contains(finding, StringComparison.Ordinal), message);
    }

    private sealed class Branching(int from, Action branch) : WalletsWithFee
    {
        public override int VersionOfCommand(Pay command) => 1;

        public override Paid Apply(in ApplyContext context, Pay command)
        {
            if (context.MachineVersion >= from)
            {
                branch();
            }

            return base.Apply(context, command);
        }
    }

    internal sealed record FirstPay(string Owner, int Cents);

    internal sealed record FirstPaid(bool IsDone);

    internal sealed class FirstWallets(bool emits = true, bool capturesPairs = false) : StateMachine<FirstPay, FirstPaid, CentsOf, long>
    {
        private readonly Wallets _wallets = new();

        public override FirstPaid Apply(in ApplyContext context, FirstPay command) =>
            new(_wallets.Apply(emits ? context : context with { Effects = null }, new Pay(command.Owner, command.Cents)).IsDone);

        public override long Query(CentsOf query) => _wallets.Query(query);

        public override IStateCapture Capture() =>
            capturesPairs ? StateCapture.Json(Owners.Select(owner => new FirstPay(owner, (int)Query(new CentsOf(owner)))).ToImmutableArray()) : _wallets.Capture();

        public override void Restore(Stream snapshot)
        {
            if (!capturesPairs)
            {
                _wallets.Restore(snapshot);
                return;
            }

            foreach (FirstPay pair in StateCapture.ReadJson<ImmutableArray<FirstPay>>(snapshot))
            {
                Apply(default, pair);
            }
        }
    }
}
