using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Reports;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>The order of dead letters, and the records of missed periods, in the machine.</summary>
public sealed class LetterOrderTests
{
    private readonly TestShard _shard = new(EntityVersions.Release07);

    [Theory]
    [InlineData(DeadLetterAction.Requeue)]
    [InlineData(DeadLetterAction.ForceRequeue)]
    internal void More_letters_than_one_command_takes_return_in_the_order_of_their_sending(DeadLetterAction action)
    {
        // The messages of a timer have derived ids, whose order is not that of their sending.
        string[] names = [.. Enumerable.Range(0, 2100).Select(number => $"Note{number}")];
        _shard.Commit("t/a", Setting(Timer("send", Start)));
        _shard.Wait(0);
        _shard.Handle(Assert.Single(_shard.Plan()), Sending(names.Select(name => Message("t/b", name))));
        GiveUpAll(_shard);

        DeadLetterChange page = default;
        do
        {
            page = _shard.ChangeDead(DeadLetterFilter.All, action, page.ContinueAfter);
            Assert.Equal(0, page.InDoubt);
        }
        while (page.ContinueAfter is not null);

        Assert.Equal(names, OwedListing.ReadAll(_shard.Machine.Tables).Select(item => item.Call.Message.Name));
        Assert.False(_shard.Machine.Tables.Scan(EntityTable.LetterOrder).MoveNext());
    }

    [Fact]
    public void Letters_that_fail_again_keep_their_order_and_need_no_force()
    {
        _shard.Commit("t/a", Sending(Message("t/b", "First"), Message("t/b", "Second")));
        GiveUpAll(_shard);
        _shard.ChangeDead(DeadLetterAction.Requeue);
        GiveUpAll(_shard);

        Assert.Equal(new DeadLetterChange(2, 0, null), _shard.ChangeDead(DeadLetterAction.Requeue));
    }

    [Fact]
    public void A_letter_is_overtaken_by_one_that_waits_in_its_lane()
    {
        _shard.Commit("t/a", Sending(Message("t/b", "First"), Message("t/b", "Second")));
        GiveUpAll(_shard);

        _shard.ChangeDead(new DeadLetterFilter { Reason = "Second" }, DeadLetterAction.Requeue, after: null);

        Assert.Equal(new DeadLetterChange(0, 1, null), _shard.ChangeDead(DeadLetterAction.Requeue));
    }

    [Fact]
    public void A_letter_of_a_question_that_has_timed_out_is_overtaken_too()
    {
        _shard.Commit("t/a", Sending(new Send(Message("t/b")) { WantsAnswer = true, Deadline = Start + 1 }));
        _shard.Wait(1);
        _shard.Plan().ForEach(attempt => _shard.End(
            attempt, attempt.Item.Call.AnswerToken == 0 ? AttemptResult.Done() : AttemptResult.Dead("It fails.")));
        _shard.Commit("t/a", Sending(Message("t/b")));
        _shard.Handle(Assert.Single(_shard.Plan()));
        _shard.Plan();

        Assert.Equal(new DeadLetterChange(0, 1, null), _shard.ChangeDead(DeadLetterAction.Requeue));
    }

    [Fact]
    public void Requeued_timers_of_one_entity_fire_one_after_the_other()
    {
        _shard.Commit("t/a", Setting(Timer("first", Start + 1), Timer("second", Start + 2)));
        _shard.Wait(2);
        GiveUpAll(_shard);

        Assert.Equal(new DeadLetterChange(2, 0, null), _shard.ChangeDead(DeadLetterAction.Requeue));

        Assert.Equal("first", Assert.Single(_shard.Plan()).Item.Call.Message.Name);
    }

    [Fact]
    public void A_letter_from_before_the_upgrade_needs_force_and_keeps_its_data_through_an_erasure()
    {
        var shard = new TestShard(EntityVersions.Release06);
        shard.Commit("t/a", Sending(new Send(Message("t/b")) { Message = { Json = ByteString.CopyFromUtf8("900") } }));
        GiveUpAll(shard);
        shard.Raise(EntityVersions.Release07);

        shard.Commit("t/a", new Outcome { Deleted = true, Erases = true });

        Assert.Equal("900"u8, Assert.Single(shard.Machine.ReadDead()).Effect.Payload.Span);
        Assert.Equal(new DeadLetterChange(0, 1, null), shard.ChangeDead(DeadLetterAction.Requeue));
        Assert.Equal(new DeadLetterChange(1, 0, null), shard.ChangeDead(DeadLetterAction.ForceRequeue));
    }

    [Fact]
    public void The_records_of_many_pollers_hide_neither_a_failure_nor_the_record_of_another_timer()
    {
        foreach (string entity in Enumerable.Range(0, 300).Select(number => $"poller/{number}").Append("bill/a"))
        {
            _shard.Commit(entity, Setting(Timer("tick", Start + 1000, periodMs: 1000)));
        }

        _shard.Wait(60_000);
        _shard.Wait(0);
        for (List<Attempt> due; (due = _shard.Plan()).Count > 0;)
        {
            due.ForEach(firing => _shard.Handle(firing, new Outcome { Missed = new MissedPeriods() }));
        }

        _shard.Commit("poller/0", Sending(Message("t/b")));
        GiveUpAll(_shard);

        DeadEffect[] shown = [.. _shard.Machine.ReadDead().Take(7)];
        Assert.Equal(OwedQueues.Messages, shown[0].Effect.Destination);
        Assert.Contains(shown, letter => letter.Reason.StartsWith("bill/a tick: 59 periods", StringComparison.Ordinal));
        Assert.Equal(302, _shard.Machine.ReadDead().Count());
        var one = new ReadReport { Prefix = ByteString.CopyFromUtf8("poller/"), Id = ByteString.CopyFromUtf8("299") };
        Assert.Single(TypeReports.Read(_shard.Machine.Tables, one).Failures);
    }

    private static void GiveUpAll(TestShard shard)
    {
        for (List<Attempt> begun; (begun = shard.Plan()).Count > 0;)
        {
            begun.ForEach(attempt => shard.End(attempt, AttemptResult.Dead(attempt.Item.Call.Message.Name)));
        }
    }
}
