using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Simulation.TestKit;

namespace ActorPhysics.Simulation.Tests.TestKit;

public sealed class TestApplyTests
{
    [Fact]
    public void A_context_has_its_time_and_version_and_shows_the_effects()
    {
        ApplyContext context = TestApply.Context(DateTimeOffset.FromUnixTimeMilliseconds(1234), machineVersion: 2);
        var wallets = new WalletsWithFee();
        wallets.Apply(context, new Pay("anna", 50));

        Assert.Equal(new Paid(IsDone: true, 39), wallets.Apply(context, new Pay("anna", -10)));
        Assert.Equal(1234UL, context.Time.UnixMilliseconds);
        Assert.Equal("anna 11"u8, Assert.Single(context.Emitted("payments")).Payload.Span);
        Assert.Contains("'payments'", Assert.Throws<InvalidOperationException>(() => context.Emitted("payment")).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_context_that_drops_effects_does_not_pass_for_one_without_any() => Assert.Throws<InvalidOperationException>(() => default(ApplyContext).Emitted());
}
