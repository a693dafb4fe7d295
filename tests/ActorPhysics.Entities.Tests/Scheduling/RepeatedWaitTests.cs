using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A step waits for an answer or a minute, and is restored or put back a day later.</summary>
public sealed class RepeatedWaitTests
{
    private const string Invoice = "invoice/a";
    private const ulong MinuteMs = 60_000;
    private const ulong DayMs = 86_400_000;

    private static readonly ByteString Key = ByteString.CopyFromUtf8(Invoice);

    private TestShard _shard = new(EntityVersions.Release06);

    public RepeatedWaitTests()
    {
        Send request = Call("cards");
        request.Message.StepTag = 1;
        var delay = new TimerRow(Timer(StepItems.DelayTimer, Start + MinuteMs)) { SetAt = Start };
        Commit(new Outcome { Sends = { request }, Timers = { delay } });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_answer_that_is_fetched_anew_comes_before_the_overdue_delay_also_after_a_hold(bool isPutBack)
    {
        GoBack(isPutBack);
        _shard.Paused = PausedQueues.All.With(OwedQueues.Timers, isPaused: false);
        Assert.Empty(_shard.Plan());
        _shard.Wait(DayMs);
        _shard.Paused = PausedQueues.None;

        Answer(Assert.Single(_shard.Plan()));

        Assert.True(IsAnswerFirst());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_delay_ends_the_wait_once_it_has_passed_a_second_time(bool isPutBack)
    {
        GoBack(isPutBack);
        _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Failed("down") with { RetryAfter = TimeSpan.FromDays(1) });
        _shard.Plan();

        _shard.Wait(MinuteMs / 2);
        Assert.DoesNotContain(_shard.Plan(), attempt => attempt.Item.Queue == OwedQueues.Timers);
        _shard.Wait(MinuteMs / 2);
        Assert.Contains(_shard.Plan(), attempt => attempt.Item.Queue == OwedQueues.Timers);
    }

    [Fact]
    public void The_delay_waits_for_as_long_as_the_request_of_its_step_is_held()
    {
        _shard.Handle(Assert.Single(Answer(Assert.Single(_shard.Plan()))));
        _shard.Plan();
        Commit(Sending(new Send(Call("cards")) { Message = { StepTag = 1 }, HeadStartMs = HeadStart.InDoubt(KeyDoubt.Release) }));
        GoBack(isPutBack: false);
        Assert.Empty(_shard.Plan());
        _shard.Wait(DayMs);
        Assert.Empty(_shard.Plan());

        _shard.ChangeDead(DeadLetterAction.ForceRequeue);
        Attempt request = Assert.Single(_shard.Plan());
        _shard.Wait(MinuteMs / 2);
        Assert.Empty(_shard.Plan());
        Answer(request);

        Assert.True(IsAnswerFirst());
    }

    [Fact]
    public void A_delay_that_had_won_before_the_backup_wins_again()
    {
        _shard.Wait(MinuteMs);
        GoBack(isPutBack: false);

        List<Attempt> attempts = _shard.Plan();
        Answer(attempts.Single(attempt => attempt.Item.Queue == "cards"));

        Assert.Equal((2, false), (attempts.Count, IsAnswerFirst()));
    }

    [Theory]
    [InlineData("answer 2 then Joined", true)]
    [InlineData("when IsPaid then Paid", true)]
    [InlineData("answer cause then $keys", false)]
    public void A_delay_waits_for_a_message_too_but_not_if_it_is_the_only_wait(string wait, bool isPostponed)
    {
        _shard.Handle(Assert.Single(Answer(Assert.Single(_shard.Plan()))));
        _shard.Plan();
        Commit(new Outcome(), wait);

        GoBack(isPutBack: false);

        Assert.Equal(isPostponed, _shard.Plan() is []);
    }

    [Theory]
    [InlineData(MinuteMs - 1, false)]
    [InlineData(MinuteMs + 1, true)]
    public void A_repeated_message_finds_the_delay_overdue_only_if_it_did_the_first_time(ulong sentAfterMs, bool isOverdue)
    {
        _shard.Commit("bank/a", Setting(Timer("pay", Start + sentAfterMs)));
        GoBack(isPutBack: false);
        _shard.Handle(_shard.Plan().Single(attempt => OwnerOf(attempt) == "bank/a"), Sending(Message(Invoice)));
        Attempt message = Assert.Single(_shard.Plan());
        var marks = new EntityMarks { HeadStartOfDelay = RepeatedWaits.HeadStartOfDelay(_shard.Machine.Tables, Key.Span, _shard.State.Time) };

        var call = new EntityCall(message.Item.Call) { Origin = _shard.OriginOf(message) };

        Assert.Equal(isOverdue, marks.EndsFor(call, StepsFeature.Read(_shard.Machine.Tables, Key))!.HasDelayDue);
    }

    private void Commit(Outcome outcome, string wait = "answer 1 then Paid")
    {
        EntityRequest request = _shard.RequestOf(Invoice, outcome);
        outcome.State = ByteString.CopyFromUtf8($$"""{"_stepWaits":"{{wait}}, {{StoredWait.After(TimeSpan.FromMinutes(1), "Cancel")}}"}""");
        _shard.Apply(request);
    }

    private bool IsAnswerFirst()
    {
        WaitEnds ends = StepsFeature.Read(_shard.Machine.Tables, Key);
        return Assert.Single(ends.Answers).Time < ends.DelayDue;
    }

    private List<Attempt> Answer(Attempt call)
    {
        _shard.End(call, new AttemptResult(new Settlement { Answer = new ServiceAnswer { Body = ByteString.Empty } }, DeliveryOutcome.Delivered));
        return _shard.Plan();
    }

    private void GoBack(bool isPutBack)
    {
        if (!isPutBack)
        {
            _shard = _shard.Restore(incarnation: 8);
            _shard.Wait(DayMs);
            return;
        }

        PutBack line = _shard.Export(Invoice);
        _shard.Handle(Assert.Single(Answer(Assert.Single(_shard.Plan()))), Setting(new TimerRow { Name = StepItems.DelayTimer }));
        _shard.Plan();
        _shard.Wait(DayMs);
        Commit(new Outcome { PutBack = line });
        _shard.Wait(0);
    }
}
