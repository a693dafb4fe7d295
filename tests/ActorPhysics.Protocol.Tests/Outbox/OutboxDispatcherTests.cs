using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Protocol.Tests.Outbox;

[Trait("Seed", "5.5")]
public sealed class OutboxDispatcherTests
{
    private readonly OutboxDispatcher _dispatcher = new(new OutboxPolicy { MostInFlight = 3, MostAttempts = 3 }, randomSeed: 5);
    private readonly List<DispatchEffect> _effects = [];
    private OutboxState _state = OutboxState.Empty;
    private MonotonicTime _now;
    private ulong _index;

    [Fact]
    public void Nothing_leaves_before_office_is_taken_nor_after_it_is_lost()
    {
        Owe("a", "b");
        Assert.Empty(Step(new OutboxChanged(_now, _state)));
        Assert.Equal([0UL, 1UL], Begun(Step(new DeliveryTaken(_now, _state))));
        Assert.Empty(Step(new DeliveryLost(_now)));
        Owe("c");
        Assert.Empty(Step(new OutboxChanged(_now, _state)));
        Assert.Empty(Step(new DeliveryEnded(_now, 0, DeliveryResult.Delivered)));
    }

    [Fact]
    public void Effects_of_one_ordering_key_leave_one_after_the_other_each_when_the_end_of_the_former_is_known_to_the_group()
    {
        Owe("a", "a", "b");
        Assert.Equal([0UL, 2UL], Begun(Step(new DeliveryTaken(_now, _state))));

        DispatchEffect[] told = Step(new DeliveryEnded(_now, 0, DeliveryResult.Delivered));
        Assert.Empty(Begun(told));
        Settle(told);

        Assert.Equal([1UL], Begun(Step(new EndsTold(_now, _state, IsDone: true))));
    }

    [Fact]
    public void Without_an_ordering_key_they_leave_together_but_never_more_than_allowed()
    {
        Owe("", "", "", "", "");
        Assert.Equal([0UL, 1UL, 2UL], Begun(Step(new DeliveryTaken(_now, _state))));
        Assert.Equal([3UL], Begun(Step(new DeliveryEnded(_now, 1, DeliveryResult.Delivered))));
    }

    [Fact]
    [Trait("Pitfall", "52")]
    public void An_end_is_told_only_after_the_receiver_said_so()
    {
        Owe("a");
        Assert.DoesNotContain(Step(new DeliveryTaken(_now, _state)), effect => effect is TellEnds);
        Assert.DoesNotContain(Step(new DeliveryEnded(_now, 0, DeliveryResult.Failed("no answer"))), effect => effect is TellEnds);
        _now += TimeSpan.FromSeconds(1);
        Assert.Equal([0UL], Begun(Step(new DeliveryTimeCame(_now))));
        Assert.Equal(EffectEnd.Delivered(0), Assert.Single(Step(new DeliveryEnded(_now, 0, DeliveryResult.Delivered)).OfType<TellEnds>().Single().Order.Ended));
    }

    [Fact]
    public void Pauses_grow_and_what_fails_too_often_or_is_refused_is_given_up()
    {
        Owe("a", "b");
        Step(new DeliveryTaken(_now, _state));
        EffectEnd refused = Step(new DeliveryEnded(_now, 1, DeliveryResult.Refused("no such account"))).OfType<TellEnds>().Single().Order.Ended.Single();
        Assert.Equal((1UL, false, 1U, "no such account"), (refused.Number, refused.IsDelivered, refused.Attempts, refused.Reason));
        Settle(OutboxOrder.End([refused]));
        Step(new EndsTold(_now, _state, IsDone: true));

        var pauses = new List<TimeSpan>();
        for (int attempt = 1; attempt < 3; attempt++)
        {
            MonotonicTime due = Step(new DeliveryEnded(_now, 0, DeliveryResult.Failed("busy"))).OfType<WakeForDelivery>().Single().Due;
            pauses.Add(due - _now);
            Assert.Empty(Begun(Step(new DeliveryTimeCame(_now))));
            _now = due;
            Assert.Equal([0UL], Begun(Step(new DeliveryTimeCame(_now))));
        }

        Assert.InRange(pauses[0], TimeSpan.FromMilliseconds(50), TimeSpan.FromMilliseconds(100));
        Assert.InRange(pauses[1], TimeSpan.FromMilliseconds(100), TimeSpan.FromMilliseconds(200));
        EffectEnd given = Step(new DeliveryEnded(_now, 0, DeliveryResult.Failed("busy"))).OfType<TellEnds>().Single().Order.Ended.Single();
        Assert.Equal((false, 3U, "busy"), (given.IsDelivered, given.Attempts, given.Reason));
    }

    [Theory]
    [InlineData(5, 5)]
    [InlineData(120, 120)]
    [InlineData(int.MaxValue, 3600)]
    public void A_requested_pause_is_kept_up_to_an_hour_and_the_attempts_still_count(int requestedSeconds, int pauseSeconds)
    {
        DeliveryResult busy = DeliveryResult.Failed("busy") with { RetryAfter = TimeSpan.FromSeconds(requestedSeconds) };
        Owe("a");
        Step(new DeliveryTaken(_now, _state));
        for (int attempt = 1; attempt < 3; attempt++)
        {
            Step(new DeliveryEnded(_now, 0, busy));
            _now += TimeSpan.FromSeconds(pauseSeconds - 1);
            Assert.Empty(Begun(Step(new DeliveryTimeCame(_now))));
            _now += TimeSpan.FromSeconds(1);
            Assert.Equal([0UL], Begun(Step(new DeliveryTimeCame(_now))));
        }

        Assert.False(Step(new DeliveryEnded(_now, 0, busy)).OfType<TellEnds>().Single().Order.Ended.Single().IsDelivered);
    }

    [Fact]
    public void Ends_that_may_not_have_been_heard_are_told_again()
    {
        Owe("a");
        Step(new DeliveryTaken(_now, _state));
        Step(new DeliveryEnded(_now, 0, DeliveryResult.Delivered));
        Assert.DoesNotContain(Step(new EndsTold(_now, _state, IsDone: false)), effect => effect is TellEnds or BeginDelivery);
        _now += TimeSpan.FromSeconds(1);
        Assert.Single(Step(new DeliveryTimeCame(_now)).OfType<TellEnds>());
    }

    [Fact]
    public void What_the_group_does_not_let_be_given_up_goes_on_being_tried()
    {
        Owe("a");
        Step(new DeliveryTaken(_now, _state));
        Step(new DeliveryEnded(_now, 0, DeliveryResult.Refused("no")));
        Assert.Single(Step(new EndsTold(_now, _state, IsDone: true)).OfType<WakeForDelivery>());
        _now += TimeSpan.FromMinutes(2);
        Assert.Equal([0UL], Begun(Step(new DeliveryTimeCame(_now))));
    }

    [Fact]
    public void What_changed_its_group_is_let_go_and_the_next_of_its_key_leaves()
    {
        Owe("a", "a", "a");
        Step(new DeliveryTaken(_now, _state));
        _state = _state.After(OutboxOrder.End([EffectEnd.Delivered(0), EffectEnd.Delivered(1)]), At(++_index), default, out _);
        Assert.Equal([2UL], Begun(Step(new OutboxChanged(_now, _state))));
        Assert.Empty(Begun(Step(new DeliveryEnded(_now, 0, DeliveryResult.Delivered))));
    }

    private DispatchEffect[] Step(OutboxInput input)
    {
        _effects.Clear();
        _dispatcher.Step(input, _effects);
        return [.. _effects];
    }

    private static IEnumerable<ulong> Begun(IEnumerable<DispatchEffect> effects) => effects.OfType<BeginDelivery>().Select(begin => begin.Owed.Number);

    private void Owe(params string[] orderingKeys)
    {
        foreach (string key in orderingKeys)
        {
            Coordinate at = At(++_index);
            _state = _state.With(new OutboundEffect(new EffectId(default, at, default, 0), "world", key, default, default, null), at);
        }
    }

    private void Settle(IEnumerable<DispatchEffect> effects) => Settle(effects.OfType<TellEnds>().Single().Order);

    private void Settle(OutboxOrder order) => _state = _state.After(order, At(++_index), default, out _);

    private static Coordinate At(ulong index) => new(new GroupId(1), ConfigEpoch.Founding, new LeaderEpoch(1), new LogIndex(index));
}
