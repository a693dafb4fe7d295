using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Tests.Rewinds;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>Owed work through a restore, a split, an upgrade and a wrong clock.</summary>
public sealed class StoredWorkTests
{
    private const ulong YearMs = 365ul * 24 * 60 * 60_000;

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void A_timer_from_a_backup_gives_its_calls_the_keys_of_the_first_time(int versionOfBackup)
    {
        var original = new TestShard(versionOfBackup);
        original.Commit("plan/a", Setting(Timer("renew", Start + 1000, periodMs: 1000)));
        TestShard restored = original.Restore(incarnation: 8);

        string[] first = Renew(original, Call("cards"), Call("cards"));
        restored.Wait(1);
        string[] again = Renew(restored, Call("mail"), Call("cards"), Call("cards"));

        Assert.Equal(4, first.Distinct().Count());
        Assert.Equal(first, again);

        static string[] Renew(TestShard shard, params Send[] calls)
        {
            shard.Raise(EntityVersions.Release04);
            shard.Paused = PausedQueues.All.With(OwedQueues.Timers, isPaused: false);
            for (int period = 0; period < 2; period++)
            {
                shard.Wait(1000);
                shard.Handle(Assert.Single(shard.Plan()), Sending(Message("plan/b")));
                shard.Handle(Assert.Single(shard.Plan()), Sending(calls));
                shard.Plan();
            }

            return [.. shard.Machine.ReadPending("cards").Select(call => call.Id.ToString())];
        }
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(500_000, false)]
    [InlineData(0, true)]
    public void A_timer_that_a_message_from_a_backup_sets_repeats_its_keys_and_is_in_doubt_until_the_release(
        ulong periodMs, bool isReleased)
    {
        const ulong DelayMs = 1000;
        var original = new TestShard(EntityVersions.Release07);
        original.Commit("plan/a", Sending(Message("plan/b")));
        TestShard restored = original.Restore(incarnation: 8);
        restored.Wait(60_000);
        if (isReleased)
        {
            restored.Release();
        }

        Attempt first = ChargeLater(original), again = ChargeLater(restored);

        Assert.Equal((first.Item.Id, true, isReleased), (again.Item.Id, first.IsFirst, again.IsFirst));

        Attempt ChargeLater(TestShard shard)
        {
            shard.Handle(Assert.Single(shard.Plan()), Setting(Timer("charge", shard.Now + DelayMs, periodMs)));
            shard.Wait(DelayMs);
            shard.Handle(Assert.Single(shard.Plan()), Sending(Call("cards")));
            return Assert.Single(shard.Plan());
        }
    }

    [Fact]
    public void A_call_from_a_backup_is_cancelled_in_doubt_although_it_waits_behind_another()
    {
        var original = new TestShard(EntityVersions.Release07);
        original.Commit("order/a", Sending(Call("cards"), new Send(Call("cards")) { Name = "old" }));
        TestShard restored = original.Restore(incarnation: 8);
        restored.Release();
        restored.Paused = PausedQueues.All;
        restored.Commit("order/a", Sending(new Send(Call("cards")) { Name = "new" }, new Send { Cancel = "old" }, new Send { Cancel = "new" }));

        foreach (bool isInDoubt in (bool[])[true, false])
        {
            Attempt answer = Assert.Single(restored.Plan());
            Assert.Equal(isInDoubt, answer.Item.Call.Message.Answer.HasFailure);
            restored.Handle(answer);
        }
    }

    [Fact]
    public void A_clients_call_after_a_restore_repeats_no_key()
    {
        var original = new TestShard();
        TestShard restored = original.Restore(incarnation: 8);

        Assert.NotEqual(KeyOfTimersCall(original), KeyOfTimersCall(restored));

        static ByteString KeyOfTimersCall(TestShard shard)
        {
            shard.Commit("plan/a", Setting(Timer("renew", Start)));
            shard.Wait(1);
            shard.Handle(Assert.Single(shard.Plan()), Sending(Call("cards")));
            return Assert.Single(shard.Plan()).Item.Id;
        }
    }

    [Fact]
    public void A_split_takes_all_owed_work_along()
    {
        TestShard giver = new(), taker = new();
        giver.Commit("order/a", Sending(Message("order/b")));
        giver.End(Assert.Single(giver.Plan()), AttemptResult.Dead("no"));
        giver.Plan();
        giver.Commit(
            "order/a", Sending(Call("cards", "first"), new Send(Call("cards")) { Name = "pay" }, new Send(Call("cards")) { Deadline = Start + 9 }));
        Assert.Empty(taker.Plan());

        using var part = new MemoryStream();
        using (IStateCapture capture = giver.Machine.Partition(KeyRange.All, ShardingKind.Hash))
        {
            capture.WriteTo(part);
        }

        part.Position = 0;
        long revision = taker.Machine.OwedRevision;
        taker.Machine.Absorb(part);

        Assert.Empty(giver.Machine.ReadQueues(new LogTime(Start)));
        Assert.Equal((3, 1), (taker.Queue("cards").Pending, taker.Queue(OwedQueues.Messages).Dead));
        Assert.NotEqual(revision, taker.Machine.OwedRevision);
        Assert.Equal("first", Assert.Single(taker.Plan()).Item.Call.Message.Name);
        taker.Commit("order/a", Sending(new Send { Cancel = "pay" }));
        taker.Wait(9);
        Assert.Equal((1, 2), (taker.Queue("cards").Pending, taker.Queue(OwedQueues.Messages).Pending));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void A_shard_whose_outbox_is_jammed_takes_writes_again_after_the_upgrade()
    {
        var shard = new TestShard(version: 1);
        shard.Commit("order/a", new Outcome { Sends = { Call("cards"), Call("mail") }, Timers = { Timer("remind", Start) } });
        shard.Wait(1);
        OutboundEffect[] owed = [.. shard.State.Outbox.Pending.Values.Select(each => each.Effect)];
        EntityCall answered = EntityCall.Parser.ParseFrom(owed[1].Payload.Span);
        answered.Message.Answer = new ServiceAnswer { Body = ByteString.Empty };
        shard.Apply(new EntityRequest { Key = answered.Key, Answer = answered });
        shard.Commit("list/a", Sending(Enumerable.Range(0, OutboxState.MostPending).Select(i => Message($"reader/{i % 1000}"))));
        Assert.True(shard.State.Outbox.IsFull);

        shard.Raise(EntityVersions.Release04);

        Assert.Equal(Verdict.Done, shard.Commit("other/a", new Outcome()));
        Assert.Empty(shard.State.Outbox.Pending);
        Assert.Equal((OutboxState.MostPending + 1, 0), (shard.Queue(OwedQueues.Messages).Pending, shard.Queue("mail").Pending));
        List<Attempt> begun = shard.Plan();
        Attempt call = Assert.Single(begun, attempt => attempt.Item.Queue == "cards");
        Assert.Equal((owed[0].Id, false), (EffectIds.Decode(call.Item.Id), call.IsFirst));
        Assert.Equal(Verdict.Done, shard.Handle(Assert.Single(begun, attempt => attempt.Item.Queue == OwedQueues.Timers)));
    }

    [Fact]
    public void An_earlier_version_refuses_what_only_the_scheduler_can_do()
    {
        var shard = new TestShard(version: 1);

        Assert.Equal(1, VersionOf(Sending(Call("cards"))));
        Assert.Equal(EntityVersions.Release04, VersionOf(Sending(new Send { Cancel = "pay" })));
        Assert.Equal(EntityVersions.Release04, VersionOf(Setting(new TimerRow { Schedule = new Schedule() })));

        int VersionOf(Outcome outcome) => shard.Machine.VersionOfCommand(shard.RequestOf("a/1", outcome).ToByteArray());
    }

    [Fact]
    public void Timers_that_a_wrong_clock_set_get_their_delay_from_the_correction_on()
    {
        var shard = new TestShard();
        shard.Commit("a/1", Setting(new TimerRow(Timer("right", Start + (2 * YearMs))) { SetAt = Start }));
        shard.Now = Start + YearMs;
        var daily = new Schedule { Cron = "0 0 * * *", TimeZone = "UTC" };
        shard.Commit("a/1", Setting(
            new TimerRow(Timer("delay", shard.Now + 500)) { SetAt = shard.Now },
            new TimerRow(Timer("daily", shard.Now + 500)) { SetAt = shard.Now, Schedule = daily },
            Timer("of an earlier version", shard.Now + 700, periodMs: 1000),
            Timer("instant", shard.Now + 500)));

        shard.Now = Start + 60_000;
        shard.Apply(CommandKind.RewindTime, []);
        while (shard.Machine.NextDue == default)
        {
            shard.Wait(0);
        }

        Assert.Empty(shard.Plan());
        Dictionary<string, ulong> due = [];
        for (StoreCursor row = shard.Machine.Tables.Scan(EntityTable.Timers); row.MoveNext();)
        {
            TimerRow timer = TimerRow.Parser.ParseFrom(row.Value);
            due[timer.Name] = timer.Due;
        }

        Assert.Equal(Start + (2 * YearMs), due["right"]);
        Assert.Equal(Start + YearMs + 500, due["instant"]);
        Assert.Equal(Start + 60_500, due["delay"]);
        Assert.Equal(Start + 60_700, due["of an earlier version"]);
        Assert.Equal(new DateTimeOffset(2027, 1, 16, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds(), (long)due["daily"]);
    }

    [Fact]
    public void After_the_time_is_set_back_new_messages_pass_and_those_whose_receipts_may_be_gone_do_not()
    {
        var shard = new TestShard { Now = Start + YearMs };
        shard.Commit("a/1", new Outcome());

        shard.Machine.OnTimeRewound(new LogTime(Start));

        Assert.Equal(ReplyKind.TooOld, ReplyTo(sentAt: Start - 1000)?.Kind);
        Assert.Null(ReplyTo(sentAt: ReplyTo(Start - 1000)!.Time));

        CallReply? ReplyTo(ulong sentAt) =>
            ReceiptTable.FirstReply(
                shard.Machine.Tables, "a/1"u8, new EntityRow(), new Origin { Receipt = ByteString.CopyFromUtf8("m1"), SentAt = sentAt }, out _);
    }
}
