using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A put-back's message is held once its receiver may have forgotten it, wherever its causes have waited.</summary>
public sealed class FirstRunTests
{
    private const string Loan = "loan/a";
    private const ulong HourMs = 3_600_000;
    private const ulong WeekMs = 7 * 24 * HourMs;

    private TestShard _shard = new(EntityVersions.Release06);

    public enum Detour
    {
        Call,
        OwnMessage,
        AskAll,
        Restore,
        ForcedRequeue,
        PutBackOfCall,
        PutBackOfTimer,
        GivenUpPeriod,
    }

    public static IEnumerable<object[]> Detours =>
        from detour in Enum.GetValues<Detour>()
        from isLong in new[] { false, true }
        select new object[] { detour, isLong };

    [Theory]
    [MemberData(nameof(Detours))]
    public void A_message_has_the_age_of_its_first_run_after_any_detour(Detour detour, bool isLong)
    {
        PutBackTimer(overdueMs: HourMs, periodMs: detour == Detour.GivenUpPeriod ? 9 * WeekMs : 0);
        Take(detour);
        _shard.Wait(isLong ? WeekMs : HourMs);

        _shard.Handle(NextOfLoan(), Sending(Message("wallet/a")));

        AssertPayment(isLong ? null : Start);
    }

    [Theory]
    [InlineData(30, 20, null)]
    [InlineData(10, 5, 5u)]
    [InlineData(30, 31, 61u)]
    public void A_delay_leaves_the_age_as_it_is_unless_it_outlasts_the_lost_time(uint overdueHours, uint delayHours, uint? sentAtHour)
    {
        PutBackTimer(overdueHours * HourMs);
        _shard.Handle(NextOfLoan(), Setting(Timer("later", _shard.Now + (delayHours * HourMs))));
        _shard.Wait(delayHours * HourMs);

        _shard.Handle(NextOfLoan(), Sending(Message("wallet/a")));

        AssertPayment(Start + (sentAtHour * HourMs));
    }

    [Fact]
    public void The_next_period_of_a_timer_is_new_work()
    {
        PutBackTimer(WeekMs, periodMs: HourMs);
        _shard.Handle(NextOfLoan());
        _shard.Wait(HourMs);

        _shard.Handle(NextOfLoan(), Sending(Message("wallet/a")));

        Assert.True(Assert.Single(_shard.Plan()).IsFirst);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_clients_call_repeats_work_only_if_it_takes_over_from_a_timer(bool takesOver)
    {
        PutBackTimer(WeekMs);
        _shard.Paused = PausedQueues.None.With(OwedQueues.Timers, isPaused: true);
        var next = new TimerRow(Timer("pay", _shard.Now + HourMs)) { KeepsCause = takesOver };

        _shard.Commit(Loan, new Outcome { Origin = new Origin { Caller = 1, Sequence = 1 }, Timers = { next }, Sends = { Message("wallet/a") } });

        AssertPayment(takesOver ? null : _shard.Now);
    }

    [Theory]
    [InlineData(DeadLetterAction.Drop, 1)]
    [InlineData(DeadLetterAction.ForceRequeue, 0)]
    internal void The_answers_to_several_questions_keep_the_doubt_of_one_that_was_dropped(DeadLetterAction action, int held)
    {
        PutBackTimer(HourMs);
        var doubtful = new Send(Question("bank/a")) { HeadStartMs = HeadStart.InDoubt(KeyDoubt.Order) };
        _shard.Handle(NextOfLoan(), Sending(new Send(Message(Loan)) { Questions = { doubtful, Question("bank/b") } }));
        _shard.ChangeDead(action);

        _shard.Handle(NextOfLoan(), Sending(Call("cards")));

        Assert.Equal((1, held), (_shard.Queue("cards").Pending, _shard.Queue("cards").Dead));
    }

    [Theory]
    [InlineData(StepRunner.CheckTimer)]
    [InlineData(StepRunner.DelayTimer)]
    public async Task A_wait_that_is_put_back_may_have_ended_at_its_start(string timer)
    {
        PutBack line = (await PutOfferAfterAWeekAsync()).PutBack;
        _shard.Commit(Loan, new Outcome { PutBack = new PutBack { Timers = { line.Timers.Single(each => each.Name == timer) } } });
        _shard.Wait(2 * WeekMs);

        _shard.Handle(NextOfLoan(), Sending(Message("wallet/a")));

        AssertPayment(sentAt: null);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_new_message_repeats_work_only_if_it_leads_to_the_step_of_a_repeated_delay(bool endsWait)
    {
        _shard.Commit(Loan, Setting(Timer(StepRunner.DelayTimer, Start + (2 * WeekMs))));
        PutBack line = _shard.Export(Loan);
        line.Timers[0].FirstRun = new TimeRange { From = Start };
        _shard.Wait(WeekMs);
        _shard.Commit(Loan, new Outcome { PutBack = line });
        _shard.Commit("bank/a", Sending(Message(Loan)));
        Outcome outcome = endsWait ? Setting(new TimerRow { Name = StepRunner.DelayTimer }) : new Outcome();
        outcome.Sends.Add(new Send(Message("wallet/a")) { Cause = line.Timers[0].Cause, Subject = "rate" });

        _shard.Handle(NextOfLoan(), outcome);

        AssertPayment(endsWait ? null : _shard.Now);
    }

    [Fact]
    public void A_refused_repeat_keeps_its_age_in_a_requeue()
    {
        PutBackTimer(HourMs);
        _shard.Handle(NextOfLoan(), Sending(Message("wallet/a")));
        _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Dead("It was given up."));
        Assert.Empty(_shard.Plan());
        _shard.Wait(WeekMs);

        _shard.ChangeDead(DeadLetterAction.Requeue);

        AssertPayment(Start);
    }

    [Theory]
    [InlineData(HourMs)]
    [InlineData(25 * HourMs)]
    public void Forcing_one_message_decides_nothing_about_the_next(ulong afterMs)
    {
        PutBackTimer(WeekMs);
        _shard.Wait(afterMs);
        _shard.Handle(NextOfLoan(), Sending(Message("wallet/a"), Message(Loan)));
        Attempt next = NextOfLoan();
        _shard.ChangeDead(DeadLetterAction.ForceRequeue);
        _shard.Handle(Assert.Single(_shard.Plan()));

        _shard.Handle(next, Sending(Message("wallet/a")));

        AssertPayment(sentAt: null);
    }

    [Fact]
    public void No_command_with_a_first_run_is_applied_beside_a_replica_that_cannot_read_it()
    {
        var timer = new TimerRow(Timer("pay", Start)) { FirstRun = new TimeRange() };
        var origin = new Origin { FirstRun = new TimeRange() };
        var awaited = new AwaitedWork { Send = Call("cards"), FirstRun = new TimeRange() };
        EntityRequest[] commands =
        [
            new() { Close = origin },
            new() { PutBackPage = new PutBackPage { Timers = { timer } } },
            new() { PutBackPage = new PutBackPage { StagedTimers = { timer } } },
            _shard.RequestOf(Loan, Setting(timer)),
            _shard.RequestOf(Loan, new Outcome { Origin = origin }),
            _shard.RequestOf(Loan, new Outcome { PutBack = new PutBack { Timers = { timer } } }),
            _shard.RequestOf(Loan, new Outcome { PutBack = new PutBack { Awaited = { awaited } } }),
        ];

        Assert.All(commands, command => Assert.Equal(EntityVersions.Release06, EntityRequests.VersionOf(command)));
    }

    private static Send Question(string to) => new(Message(to)) { WantsAnswer = true, Deadline = Start + (9 * WeekMs) };

    private async Task<Outcome> PutOfferAfterAWeekAsync()
    {
        var types = new EntityTypes();
        types.Add(typeof(Offer), "loan");
        EntityType type = types.Require("loan");
        var none = new StoredState(ByteString.Empty);
        var services = new HandlerServices(Application: null, TimeProvider.System);
        (Outcome opened, _) = await type.RunAsync("a", none, type.HandlerOf(new Open()).Encode(new Open()), services, now: Now());
        var put = new EntityCall { Key = ByteString.CopyFromUtf8(Loan), Message = new Message { Json = opened.State }, Repair = new Repair() };
        _shard.Wait(WeekMs);
        return new StateRepair(types, put, marks: default, Now()).ApplyTo(none, version: 0).Outcome;

        DateTimeOffset Now() => DateTimeOffset.FromUnixTimeMilliseconds((long)_shard.Now);
    }

    private void PutBackTimer(ulong overdueMs, ulong periodMs = 0)
    {
        _shard.Commit(Loan, Setting(Timer("pay", Start, periodMs)));
        PutBackAfter(overdueMs);
    }

    private void PutBackAfter(ulong pauseMs)
    {
        PutBack line = _shard.Export(Loan);
        _shard = new TestShard(EntityVersions.Release06) { Now = _shard.Now + pauseMs };
        _shard.Commit(Loan, new Outcome { PutBack = line });
        _shard.Wait(0);
    }

    /// <summary>Leaves work pending that follows from the timer.</summary>
    private void Take(Detour detour)
    {
        Outcome? outcome = detour switch
        {
            Detour.GivenUpPeriod => null,
            Detour.Call or Detour.PutBackOfCall => Sending(Call("cards")),
            Detour.AskAll => Sending(new Send(Message(Loan)) { Questions = { Question("bank/a"), Question("bank/b") } }),
            Detour.PutBackOfTimer => Setting(Timer("again", _shard.Now)),
            _ => Sending(Message(Loan)),
        };
        if (outcome is not null)
        {
            _shard.Handle(NextOfLoan(), outcome);
        }

        switch (detour)
        {
            case Detour.Restore:
                _shard = _shard.Restore(incarnation: 8);
                break;
            case Detour.PutBackOfCall or Detour.PutBackOfTimer:
                PutBackAfter(HourMs);
                break;
            case Detour.ForcedRequeue or Detour.GivenUpPeriod:
                AttemptResult dead = AttemptResult.Dead("It hangs.");
                dead.Settlement.IsInDoubt = true;
                _shard.End(NextOfLoan(), dead);
                Assert.Empty(_shard.Plan());
                Assert.Equal(1, _shard.ChangeDead(DeadLetterAction.ForceRequeue).Changed);
                break;
            default:
                break;
        }
    }

    /// <summary>Answers any requests first.</summary>
    private Attempt NextOfLoan()
    {
        List<Attempt> attempts = _shard.Plan();
        if (attempts is [{ Item.Call.AnswerToken: 0 } own])
        {
            return own;
        }

        foreach (Attempt request in attempts)
        {
            AttemptResult answered = AttemptResult.Done();
            answered.Settlement.Answer = new ServiceAnswer { Body = ByteString.Empty };
            _shard.End(request, answered);
        }

        return Assert.Single(_shard.Plan());
    }

    /// <param name="sentAt">Null if the message to the wallet must be held.</param>
    private void AssertPayment(ulong? sentAt)
    {
        Assert.Equal(sentAt, _shard.Plan().SingleOrDefault()?.Item.SentAt);
        Assert.Equal((1, sentAt is null ? 1 : 0), (_shard.Queue(OwedQueues.Messages).Pending, _shard.Queue(OwedQueues.Messages).Dead));
    }

    internal sealed record Open;

    internal sealed class OfferState : ProcessState
    {
        public bool IsSigned { get; set; }
    }

    internal sealed class Offer : Process<OfferState>
    {
        public void Handle(Open _) => MoveTo(Wait);

        private bool IsSigned() => State.IsSigned;

        private Step Wait() => When(IsSigned, then: Close).Or(After(TimeSpan.FromDays(14), then: Close));

        private Step Close() => End();
    }
}
