using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Replicas.Tests.Outbox;

public sealed class UnansweredCallTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_call_whose_answer_is_not_committed_outlasts_its_attempts(bool lacksAnswer)
    {
        var at = new Coordinate(new GroupId(1), ConfigEpoch.Founding, new LeaderEpoch(1), new LogIndex(1));
        var effect = new OutboundEffect(new EffectId(default, at, default, 0), "cards", "", default, default, Owner: null);
        var dispatcher = new OutboxDispatcher(new OutboxPolicy { MostAttempts = 1 }, randomSeed: 1);
        List<DispatchEffect> asked = [];

        dispatcher.Step(new DeliveryTaken(default, OutboxState.Empty.With(effect, at)), asked);
        dispatcher.Step(new DeliveryEnded(default, 0, DeliveryResult.Failed("no quorum") with { MustRetry = lacksAnswer }), asked);

        Assert.IsType(lacksAnswer ? typeof(WakeForDelivery) : typeof(TellEnds), asked[^1]);
    }
}
