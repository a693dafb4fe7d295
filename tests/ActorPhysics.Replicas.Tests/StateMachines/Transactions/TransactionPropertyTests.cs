using ActorPhysics.Testing;

namespace ActorPhysics.Replicas.Tests.StateMachines.Transactions;

public sealed class TransactionPropertyTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 40)];

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Seed", "5.5")]
    [Trait("Pitfall", "M18")]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void All_parts_take_effect_or_none_whatever_is_lost_late_or_dead(int seed)
    {
        var world = new TransactionWorld(seed);
        world.Run(clients: 4, steps: 1500);
        world.SettleAndCheck();
        Assert.True(world.Committed > 10, $"only {world.Committed} transactions committed");
    }

    /// <summary>The world checks each moment that it reads; here it must have read some.</summary>
    [Fact]
    [Trait("Seed", "5.5")]
    [Trait("Pitfall", "51")]
    public void A_moment_of_all_groups_has_each_transaction_as_a_whole_or_not_at_all()
    {
        int audits = 0;
        for (int seed = 41; seed <= 50; seed++)
        {
            var world = new TransactionWorld(seed);
            world.Run(clients: 2, steps: 1500);
            audits += world.Audits;
        }

        Assert.True(audits > 100, $"only {audits} moments could be read of all groups");
    }
}
