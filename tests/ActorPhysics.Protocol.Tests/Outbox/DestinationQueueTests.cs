using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Protocol.Tests.Outbox;

/// <summary>The dispatcher with several destinations. An effect is written as its destination, or as destination/ordering key.</summary>
[Trait("Seed", "5.5")]
public sealed class DestinationQueueTests
{
    private static readonly Dictionary<string, OutboxPolicy> Policies = new(StringComparer.Ordinal)
    {
        ["one"] = new() { MostInFlight = 1, MostAttempts = 1 },
        ["paced"] = new() { RatePerSecond = 10 },
    };

    private readonly OutboxDispatcher _dispatcher =
        new(new DestinationPolicies(name => Policies.GetValueOrDefault(name, new OutboxPolicy { MostInFlight = 2 }), () => 1), randomSeed: 5);

    private OutboxState _state = OutboxState.Empty;
    private MonotonicTime _now;
    private ulong _index;

    [Theory]
    [InlineData("cards cards cards cards mail", "", "0 1 4")]
    [InlineData("one one mail mail mail", "", "0 2 3")]
    [InlineData("cards/a mail/a mail/b", "", "0 2")]
    [InlineData("cards mail $entity $entity/a", "cards", "1 2 3")]
    [InlineData("cards mail $entity $entity/a", "$timers", "0 1 3")]
    [InlineData("cards mail $entity $entity/a", "*", "3")]
    public void Each_queue_begins_what_its_policy_and_the_pauses_allow(string owed, string paused, string begun)
    {
        Owe(owed);
        _state = _state with { Paused = paused == "*" ? PausedQueues.All : PausedQueues.None.With(paused, isPaused: paused != "") };

        Assert.Equal(begun, Begun(Step(new DeliveryTaken(_now, _state))));
    }

    [Fact]
    public void A_pause_holds_retries_too_and_sets_no_timer_until_it_ends()
    {
        Owe("cards");
        Step(new DeliveryTaken(_now, _state));
        Step(new OutboxChanged(_now, _state with { Paused = PausedQueues.All }));

        Assert.Empty(Step(new DeliveryEnded(_now, 0, DeliveryResult.Failed("busy"))));
        _now += TimeSpan.FromHours(1);
        Assert.Empty(Step(new DeliveryTimeCame(_now)));
        Assert.Equal("0", Begun(Step(new OutboxChanged(_now, _state))));
    }

    [Fact]
    public void A_rate_spaces_the_attempts_of_its_destination_only()
    {
        Owe("paced paced mail");
        DispatchEffect[] first = Step(new DeliveryTaken(_now, _state));
        Assert.Equal("0 2", Begun(first));

        _now = first.OfType<WakeForDelivery>().Single().Due;
        Assert.Equal(MonotonicTime.FromMilliseconds(100), _now);
        Assert.Equal("1", Begun(Step(new DeliveryTimeCame(_now))));
    }

    [Fact]
    public void Each_destination_gives_up_after_its_own_number_of_attempts()
    {
        Owe("one mail");
        Step(new DeliveryTaken(_now, _state));

        Assert.Empty(Step(new DeliveryEnded(_now, 1, DeliveryResult.Failed("busy"))).OfType<TellEnds>());
        Assert.Single(Step(new DeliveryEnded(_now, 0, DeliveryResult.Failed("busy"))).OfType<TellEnds>());
    }

    [Fact]
    public void An_attempt_keeps_its_slot_after_its_effect_has_left_the_group()
    {
        Owe("one");
        Step(new DeliveryTaken(_now, _state));
        _state = _state.After(OutboxOrder.End([EffectEnd.Delivered(0)]), At(++_index), default, out _);
        Step(new OutboxChanged(_now, _state));
        Owe("one");

        Assert.Equal("", Begun(Step(new OutboxChanged(_now, _state))));
        Assert.Equal("1", Begun(Step(new DeliveryEnded(_now, 0, DeliveryResult.Delivered))));
    }

    [Fact]
    public void The_state_counts_each_queue_and_knows_its_oldest_effect()
    {
        Owe("cards mail cards cards $entity");
        _state = _state.After(OutboxOrder.End([new EffectEnd(0, false, 1, "no"), EffectEnd.Delivered(1)]), At(++_index), default, out _);
        var restored = OutboxState.Restore(_state.Pending.Values, _state.Dead.Values, _state.Next, default, _state.Runs);

        QueueStatus[] expected = [new("$timers", 1, 0, new LogTime(5)), new("cards", 2, 1, new LogTime(3))];
        Assert.Equal(expected, QueueStatus.Sum(_state.ReadQueues()));
        Assert.Equal(expected, QueueStatus.Sum(restored.ReadQueues()));
    }

    private static string Begun(DispatchEffect[] effects) =>
        string.Join(' ', effects.OfType<BeginDelivery>().Select(begin => begin.Owed.Number).Order());

    private static Coordinate At(ulong index) => new(new GroupId(1), ConfigEpoch.Founding, new LeaderEpoch(1), new LogIndex(index));

    private DispatchEffect[] Step(OutboxInput input)
    {
        List<DispatchEffect> effects = [];
        _dispatcher.Step(input, effects);
        return [.. effects];
    }

    private void Owe(string effects)
    {
        foreach (string[] parts in effects.Split(' ').Select(effect => $"{effect}/".Split('/')))
        {
            Coordinate at = At(++_index);
            var id = new EffectId(default, at, default, 0);
            _state = _state.With(new OutboundEffect(id, parts[0], parts[1], default, new LogTime(_index), null), at);
        }
    }
}
