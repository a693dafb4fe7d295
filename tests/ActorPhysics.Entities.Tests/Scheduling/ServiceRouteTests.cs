using ActorPhysics.Actors.Ports;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Services;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Entities.Tests.Scheduling;

public sealed class ServiceRouteTests
{
    private readonly ServiceRoutes _routes = new("model");

    public ServiceRouteTests() => _routes.AddFunction<Generate, string>((_, call) => Task.FromResult(call.EntityId));

    [Theory]
    [InlineData(typeof(Version), false)]
    [InlineData(null, true)]
    public async Task A_request_that_its_destination_does_not_take_uses_up_its_attempts_unless_the_build_lacks_it(Type? request, bool waits)
    {
        DeliveryResult result = await DeliverAsync(request);

        Assert.Equal((DeliveryOutcome.Failed, waits), (result.Outcome, result.IsNotStarted));
    }

    [Fact]
    public void A_function_that_asks_for_one_attempt_too_many_has_the_setting_named()
    {
        Attempt attempt = BeginSoleAttempt();
        var later = DeliveryResult.Thrown(new RetryLaterException(TimeSpan.FromMinutes(1), "busy"));

        AttemptResult end = ServiceDeliverer.ResultOf(attempt, new OutgoingCall(attempt.Item.Call, caller: null), later);

        Assert.Matches("busy.*MaxAttempts", end.Settlement.Answer.Failure);
    }

    private static Attempt BeginSoleAttempt()
    {
        var shard = new TestShard { Policy = new OutboxPolicy { MostAttempts = 1 } };
        shard.Commit("chat/a", TestShard.Sending(TestShard.Call("model")));
        return Assert.Single(shard.Plan());
    }

    private Task<DeliveryResult> DeliverAsync(Type? request)
    {
        Attempt attempt = BeginSoleAttempt();
        var delivery = new EffectDelivery(OwedListing.ToEffect(attempt.Owner, attempt.Item), Attempt: 1, Certificate: null!, Configuration: null!)
        {
            Request = new TypedRequest("Request", request, "{}"u8.ToArray()),
            MaxAnswerBytes = ServiceAnswers.MaxReadBytes,
            KnowsAllAttempts = false,
        };
        return _routes.DeliverAsync(delivery, CancellationToken.None);
    }

    public sealed record Generate : IRequest<string>;
}
