using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

public sealed class TimerOrderTests
{
    private const ulong DayMs = 24 * 60 * 60_000;

    private readonly TestShard _shard = new();

    [Fact]
    public void A_later_timer_waits_while_an_earlier_one_fails()
    {
        _shard.Commit("hold/a", Setting(Timer("", Start + 20), Timer("release", Start + 10)));
        _shard.Wait(100);
        _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Failed("no"));
        Assert.Empty(_shard.Plan());

        _shard.Wait(100);
        Attempt again = Assert.Single(_shard.Plan());
        Assert.Equal(("release", Verdict.Done), (again.Item.Call.Origin.Timer, _shard.Handle(again)));
        Assert.Equal("", Assert.Single(_shard.Plan()).Item.Call.Origin.Timer);
    }

    [Fact]
    public void An_expiry_follows_a_timer_of_the_same_instant()
    {
        _shard.Commit("hold/a", Setting(Timer("", Start + 10), Timer("release", Start + 10)));
        _shard.Wait(100);
        Attempt release = Assert.Single(_shard.Plan());
        Assert.Equal(("release", Verdict.Done), (release.Item.Call.Origin.Timer, _shard.Handle(release)));

        _shard.Wait(1);
        Assert.Equal("", Assert.Single(_shard.Plan()).Item.Call.Origin.Timer);
    }

    [Fact]
    public void A_commit_that_names_one_firing_twice_halts_nothing()
    {
        _shard.Commit("hold/a", Setting(Timer("release", Start)));
        _shard.Wait(1);
        Origin firing = _shard.OriginOf(Assert.Single(_shard.Plan()));
        EntityRequest request = _shard.RequestOf("hold/a", new Outcome { Origin = firing });
        request.Commit.Outcomes.Add(new Outcome { Origin = firing, Sends = { Call("cards") } });

        _shard.Apply(CommandKind.User, request.ToByteArray());

        Assert.Equal(0, _shard.Queue("cards").Pending);
    }

    [Fact]
    public void Cancelling_a_failing_timer_frees_the_later_ones_at_once()
    {
        _shard.Commit("hold/a", Setting(Timer("first", Start + 10), Timer("second", Start + 20)));
        _shard.Wait(100);
        _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Failed("no"));
        _shard.Plan();

        _shard.Commit("hold/a", Setting(new TimerRow { Name = "first" }));

        Assert.Equal("second", Assert.Single(_shard.Plan()).Item.Call.Origin.Timer);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_expiry_waits_until_a_dead_timer_is_requeued_or_dropped(bool requeues)
    {
        _shard.Commit("hold/a", Setting(Timer("release", Start + 10), Timer("", Start + 20)));
        _shard.Wait(100);
        _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Dead("no"));
        _shard.Plan();
        _shard.Wait(400 * DayMs);
        Assert.Empty(_shard.Plan());

        Assert.Equal(1, _shard.ChangeDead(requeues ? DeadLetterAction.Requeue : DeadLetterAction.Drop).Changed);
        if (requeues)
        {
            Assert.Equal(Verdict.Done, _shard.Handle(Assert.Single(_shard.Plan())));
        }

        Assert.Equal("", Assert.Single(_shard.Plan()).Item.Call.Origin.Timer);
    }

    [Fact]
    public void A_periodic_timer_that_was_given_up_fires_in_its_next_period_and_keeps_one_dead_letter()
    {
        _shard.Commit("meter/a", Setting(Timer("tick", Start + 1000, periodMs: 1000)));
        for (ulong period = 1; period <= 3; period++)
        {
            _shard.Wait(1000);
            Attempt tick = Assert.Single(_shard.Plan());
            Assert.Equal(Start + (period * 1000), tick.Item.Call.NotBefore);
            _shard.End(tick, AttemptResult.Dead($"failure {period}"));
            Assert.Empty(_shard.Plan());
        }

        Assert.StartsWith("failure 3.", Assert.Single(_shard.Machine.ReadDead()).Reason, StringComparison.Ordinal);
        _shard.ChangeDead(DeadLetterAction.Requeue);
        Attempt requeued = Assert.Single(_shard.Plan());
        Assert.Equal(Verdict.Done, _shard.Commit("meter/a", new Outcome { Origin = _shard.OriginOf(requeued) }));
        Assert.Equal(Verdict.Conflict, _shard.Handle(requeued));
    }

    [Fact]
    public void A_message_that_was_closed_takes_effect_once_however_late_it_is_requeued()
    {
        _shard.Commit("a/1", Sending(Message("b/1")));
        Attempt first = Assert.Single(_shard.Plan());
        Assert.Equal(Verdict.Done, _shard.Apply(new EntityRequest { Key = first.Item.Call.Key, Close = _shard.OriginOf(first) }));
        _shard.End(first, AttemptResult.Dead("no"));
        _shard.Plan();
        Assert.Equal(Verdict.Conflict, _shard.Commit("b/1", new Outcome { Origin = _shard.OriginOf(first) }));

        PassBusyDays(2);
        Assert.Equal(new DeadLetterChange(1, 0, null), _shard.ChangeDead(DeadLetterAction.Requeue));

        Assert.Equal(Verdict.Done, _shard.Handle(Assert.Single(_shard.Plan())));
        Assert.Equal(Verdict.Conflict, _shard.Commit("b/1", new Outcome { Origin = _shard.OriginOf(first) }));
    }

    [Fact]
    public void Closing_a_message_says_whether_it_took_effect_or_that_nobody_knows()
    {
        _shard.Commit("a/1", Sending(Message("b/1")));
        Attempt attempt = Assert.Single(_shard.Plan());
        var close = new EntityRequest { Key = attempt.Item.Call.Key, Close = _shard.OriginOf(attempt) };
        _shard.Commit("b/1", new Outcome { Origin = _shard.OriginOf(attempt) });
        Assert.Equal(Verdict.Conflict, _shard.Apply(close));

        PassBusyDays(2);
        Assert.Equal(Verdict.TooOld, _shard.Apply(close));

        _shard.End(attempt, new AttemptResult(new Settlement { Kind = SettlementKind.Dead, IsInDoubt = true }, DeliveryOutcome.Refused));
        _shard.Plan();
        Assert.Equal(new DeadLetterChange(0, 1, null), _shard.ChangeDead(DeadLetterAction.Requeue));
        Assert.Equal(new DeadLetterChange(1, 0, null), _shard.ChangeDead(DeadLetterAction.ForceRequeue));
        Assert.Equal(Verdict.Done, _shard.Handle(Assert.Single(_shard.Plan())));
    }

    [Fact]
    public void Dead_letters_are_changed_a_page_at_a_time_and_only_where_the_filter_matches()
    {
        _shard.Policy = new OutboxPolicy { MostInFlight = 100 };
        _shard.Commit("a/1", Sending(Enumerable.Range(0, 1500).Select(i => Message($"b/{i}"))));
        for (List<Attempt> begun; (begun = _shard.Plan()).Count > 0;)
        {
            begun.ForEach(attempt => _shard.End(attempt, AttemptResult.Dead(attempt.Item.Call.Key[^1] % 2 == 0 ? "even" : "odd")));
        }

        var filter = new DeadLetterFilter { Reason = "odd", KeyPrefix = "a/", Queue = OwedQueues.Messages };
        DeadLetterChange first = _shard.ChangeDead(filter, DeadLetterAction.Drop, after: null);
        DeadLetterChange second = _shard.ChangeDead(filter, DeadLetterAction.Drop, first.ContinueAfter);

        Assert.Equal((500, 250, null), (first.Changed, second.Changed, second.ContinueAfter));
        Assert.Equal(750, _shard.Queue(OwedQueues.Messages).Dead);
    }

    private void PassBusyDays(int days)
    {
        for (int minute = 0; minute < days * 24 * 60; minute++)
        {
            _shard.Now += 60_000;
            _shard.Commit("busy/1", new Outcome());
        }
    }
}
