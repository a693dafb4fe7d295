using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>The timers and the awaited requests that come back with a state.</summary>
public sealed class PutBackWorkTests
{
    private const string Order = "order/a";
    private const int ManyTimers = 1500;

    private static readonly ByteString Key = ByteString.CopyFromUtf8(Order);

    private TestShard _shard = new(EntityVersions.Release06);

    private List<TimerRow> Timers => TimerRows.ReadAll(_shard.Machine.Tables, Key.Span);

    [Fact]
    public void An_import_that_stops_leaves_the_former_timers_before_its_commit_and_all_new_ones_after_it()
    {
        _shard.Commit(Order, Setting(Timer("former", Start + 1000)));
        Outcome putBack = StageTimers();
        FinishJobs();
        Assert.Equal("former", Assert.Single(Timers).Name);

        _shard.Commit(Order, putBack);
        Assert.Equal(ManyTimers, Timers.Count + ArrivingTimers.Read(_shard.Machine.Tables, Key).Count());
        _shard = _shard.Restart();
        FinishJobs();

        Assert.Equal(ManyTimers, Timers.Count);
        Assert.False(_shard.Machine.Tables.Scan(EntityTable.Items).MoveNext());
    }

    [Fact]
    public void A_handler_can_cancel_and_replace_timers_that_have_yet_to_arrive()
    {
        _shard.Commit(Order, StageTimers());
        _shard.Commit(Order, Setting(new TimerRow { Name = "998" }, Timer("999", Start + 7)));
        FinishJobs();

        Assert.Equal((ManyTimers - 1, Start + 7), (Timers.Count, Timers[^1].Due));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_erasure_removes_the_timers_that_have_yet_to_arrive(bool isCommitted)
    {
        Outcome putBack = StageTimers();
        _shard.Commit(Order, isCommitted ? putBack : new Outcome());
        _shard.Commit(Order, new Outcome { Deleted = true, Erases = true });
        FinishJobs();

        Assert.Empty(Timers);
        Assert.False(_shard.Machine.Tables.Scan(EntityTable.Items).MoveNext());
    }

    [Theory]
    [InlineData(0, 0, 1)]
    [InlineData(0, 1, 1)]
    [InlineData(0, 2, 1)]
    [InlineData(1, 0, 1)]
    [InlineData(1, 1, 1)]
    [InlineData(2, 0, 0)]
    public void A_state_gets_the_answer_that_it_lacks_once(int attemptsBeforeExport, int attemptsAfter, int answers)
    {
        _shard.Commit(Order, Sending(Call("cards")));
        Run(attemptsBeforeExport);
        PutBack line = _shard.Export(Order);
        Run(attemptsAfter);

        _shard.Commit(Order, new Outcome { PutBack = line });
        _shard.Commit(Order, new Outcome { PutBack = line });

        Assert.Equal(answers, Run(attempts: 10));
    }

    [Fact]
    public void A_question_that_comes_back_keeps_its_age_so_that_a_receiver_without_its_receipt_refuses_it()
    {
        _shard.Commit(Order, Sending(new Send(Message("wallet/a")) { WantsAnswer = true }));
        PutBack line = _shard.Export(Order);
        Run(attempts: 10);
        _shard.Wait(2 * ReceiptRules.KeyLifetimeMs);

        _shard.Commit(Order, new Outcome { PutBack = line });

        Attempt again = Assert.Single(_shard.Plan());
        Assert.Equal((line.Awaited[0].Id, Start, false), (again.Item.Id, again.Item.SentAt, again.IsFirst));
    }

    [Fact]
    public void A_step_gets_its_answer_although_that_of_the_first_time_came_after_the_put_back()
    {
        Send request = Call("cards");
        request.Message.StepTag = 1;
        request.Cause = EffectIds.OfClock(1, "wait");
        _shard.Commit(Order, Sending(request));
        _shard.Commit(Order, new Outcome { PutBack = new PutBack() });
        Run(attempts: 10);

        _shard.Commit(Order, Sending(request));

        Assert.Equal(1, Run(attempts: 10));
    }

    [Fact]
    public void An_answer_that_comes_back_keeps_the_time_of_its_arrival()
    {
        Send request = Call("cards");
        request.Message.StepTag = 1;
        _shard.Commit(Order, Sending(request));
        Run(attempts: 1);
        PutBack line = _shard.Export(Order);
        Run(attempts: 10);
        _shard.Wait(60_000);

        _shard.Commit(Order, new Outcome { PutBack = line });

        Assert.Equal([new StepAnswer { Tag = 1, Time = Start }], StepsFeature.Read(_shard.Machine.Tables, Key).Answers);
    }

    /// <summary>Returns how many answers the entity has handled. Each attempt has a new leader, and an answer takes a second one to settle.</summary>
    private int Run(int attempts)
    {
        int answers = 0;
        for (int made = 0; made < attempts && _shard.Restart() is var leader && leader.Plan() is [var attempt, ..]; made++)
        {
            _shard = leader;
            var handled = new Outcome { Origin = _shard.OriginOf(attempt) };
            bool isNewAnswer = attempt.Item.Call.AnswerToken == 0 && _shard.Commit(Order, handled) == Verdict.Done;
            answers += isNewAnswer ? 1 : 0;
            if (!isNewAnswer)
            {
                ServiceAnswer? answer = attempt.Item.Call.AnswerToken == 0 ? null : new ServiceAnswer { Body = ByteString.Empty };
                _shard.End(attempt, new AttemptResult(new Settlement { Answer = answer }, DeliveryOutcome.Delivered));
                _shard.Plan();
            }
        }

        return answers;
    }

    private Outcome StageTimers()
    {
        IEnumerable<TimerRow> timers = Enumerable.Range(0, ManyTimers)
            .Select(number => new TimerRow(Timer($"{number}", Start + 1000)) { Cause = EffectIds.OfClock(1, $"{number}") });
        _shard.Apply(new EntityRequest { Key = Key, PutBackPage = new PutBackPage { Token = 1, Number = 1, StagedTimers = { timers } } });
        return new Outcome { PutBack = new PutBack { Token = 1, IsStaged = true, ReplacesTimers = true } };
    }

    private void FinishJobs()
    {
        while (_shard.Machine.NextDue == default)
        {
            _shard.Wait(0);
        }
    }
}
