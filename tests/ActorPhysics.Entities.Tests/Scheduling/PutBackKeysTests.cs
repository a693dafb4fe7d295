using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Machine.Formats;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>What a put-back knows about the ids of its work. The rows of version 14 hold what the logs of that version replay to.</summary>
public sealed class PutBackKeysTests
{
    private const string Loan = "loan/a";
    private const ulong HourMs = 3_600_000;
    private const ulong WeekMs = 7 * 24 * HourMs;
    private const int Released = EntityVersions.Release05;
    private const int Current = EntityVersions.Release06;

    private static readonly ulong Doubt = HeadStart.InDoubt(KeyDoubt.Order, 3 * HourMs);

    [Theory]
    [InlineData(Released, Current, true)]
    [InlineData(Current, Current, false)]
    public void Imported_work_keeps_the_release_of_its_export_in_a_cluster_that_never_ran_that(int exporter, int importer, bool isLegacy)
    {
        var source = new TestShard(exporter);
        source.Commit(Loan, new Outcome { Timers = { Timer("bill", Start + 1) }, Sends = { Call("cards") } });

        TestShard shard = Import(source.Export(Loan), importer, afterMs: HourMs);

        List<Attempt> attempts = shard.Plan();
        shard.Handle(attempts.Single(each => each.Item.Queue == OwedQueues.Timers), Sending(Message("job/a")));
        Attempt[] repeated = [attempts.Single(each => each.Item.Queue == "cards"), Assert.Single(shard.Plan())];
        Assert.All(repeated, each => Assert.Equal(isLegacy, HeadStart.IsLegacy(each.HeadStartMs)));
    }

    [Theory]
    [InlineData(Released)]
    [InlineData(Current)]
    public void An_imported_timer_that_was_not_due_yet_is_new_work(int exporter)
    {
        var source = new TestShard(exporter);
        source.Commit(Loan, Setting(Timer("bill", Start + HourMs)));
        TestShard shard = Import(source.Export(Loan), Current, afterMs: 0);
        shard.Wait(HourMs);

        shard.Handle(Assert.Single(shard.Plan()), Sending(Call("cards")));

        Assert.True(Assert.Single(shard.Plan()).IsFirst);
    }

    [Theory]
    [InlineData(Current, 0, 2)]
    [InlineData(Current, WeekMs, 2)]
    public void Timers_and_requests_in_doubt_are_still_in_doubt_after_an_import(int importer, ulong afterMs, int held)
    {
        var source = new TestShard(Current);
        source.Commit(Loan, Setting(new TimerRow(Timer("bill", Start + HourMs)) { HeadStartMs = Doubt }));
        source.Commit(Loan, Sending(InDoubt(Call("cards"))));
        TestShard shard = Import(source.Export(Loan), importer, afterMs);
        shard.Wait(HourMs);

        shard.Handle(shard.Plan().Single(each => each.Item.Queue == OwedQueues.Timers), Sending(Call("cards")));

        Assert.Equal((2, held), (shard.Queue("cards").Pending, shard.Queue("cards").Dead));
    }

    [Theory]
    [InlineData(Released, 0, 1, true)]
    [InlineData(Released, 0, 4, false)]
    [InlineData(Released, 3, 4, true)]
    [InlineData(Current, 0, 1, false)]
    public void A_shard_that_has_risen_at_two_knows_which_release_has_fired_a_timer(int exporter, uint backupHour, uint dueHour, bool isLegacy)
    {
        var source = new TestShard(exporter);
        source.Commit(Loan, Setting(Timer("bill", Start + (dueHour * HourMs))));
        var shard = new TestShard(Released);
        shard.Wait(2 * HourMs);
        shard.Raise(Current);
        shard.Wait(3 * HourMs);

        PutBack line = ImportedWork.WithOwnUpgrade(source.Export(Loan), Start + (backupHour * HourMs), History());
        shard.Commit(Loan, new Outcome { PutBack = line });
        shard.Wait(0);
        shard.Handle(Assert.Single(shard.Plan()), Sending(Message(Loan)));

        ulong headStart = Assert.Single(shard.Plan()).HeadStartMs;
        Assert.Equal(isLegacy, HeadStart.IsLegacy(headStart) || History().MayPrecedeUpgrade(headStart, shard.Now));

        RestoreHistory History() => ShardHeadStarts.ReadHistory(shard.Machine.Tables, "loan/a"u8, Current, new LogTime(shard.Now));
    }

    [Fact]
    public void A_forced_message_is_still_of_its_put_back_and_a_repeated_one_behind_it_keeps_its_first_age()
    {
        var source = new TestShard(Current);
        source.Commit(Loan, Setting(Timer("bill", Start + 1)));
        TestShard shard = Import(source.Export(Loan), Current, afterMs: HourMs);
        shard.Handle(Assert.Single(shard.Plan()), Sending(InDoubt(Message("wallet/a")), Message("wallet/a", "Certain")));
        shard.Wait(WeekMs);

        shard.ChangeDead(DeadLetterAction.ForceRequeue);
        Attempt forced = Assert.Single(shard.Plan());
        shard.Handle(forced);

        Assert.True(HeadStart.IsOfPutBack(forced.HeadStartMs));
        Assert.True(Assert.Single(shard.Plan()) is { Item.SentAt: Start + 1, IsFirst: false });
    }

    [Theory]
    [InlineData(Current, Loan, "wallet/a", true)]
    [InlineData(Current, Loan, Loan, false)]
    [InlineData(Current, "loan/b", "wallet/a", false)]
    public void A_message_in_doubt_is_held_if_its_sender_has_gone_back_without_its_receiver(int version, string from, string to, bool isHeld)
    {
        TestShard shard = Import(new PutBack(), version, afterMs: 0);

        shard.Commit(from, Sending(InDoubt(Message(to))));

        Assert.Equal((isHeld, isHeld), (shard.Plan() is [], shard.Queue(OwedQueues.Messages).Dead == 1));
    }

    [Theory]
    [InlineData(true, "BCD")]
    [InlineData(false, "D")]
    public void Held_messages_travel_in_no_run_and_keep_their_order(bool areForced, string delivered)
    {
        TestShard shard = Import(new PutBack(), Current, afterMs: 0);
        shard.Policy = new OutboxPolicy { MostInFlight = 4, MostAttempts = 100 };
        shard.Sees = view => view with { MaxRunBytes = MaxCommandBytes };
        shard.Commit(Loan, Sending(Note("A"), InDoubt(Note("B")), InDoubt(Note("C")), Note("D")));
        Attempt first = Assert.Single(shard.Plan());
        Assert.Empty(first.Followers);
        shard.Handle(first);
        Assert.Empty(shard.Plan());
        shard.Wait(WeekMs);
        Assert.Equal(2, shard.ChangeDead(DeadLetterAction.Requeue).InDoubt);

        shard.ChangeDead(areForced ? DeadLetterAction.ForceRequeue : DeadLetterAction.Drop);

        foreach (char name in delivered)
        {
            Attempt next = Assert.Single(shard.Plan());
            Assert.Equal(($"{name}", shard.Now), (next.Item.Call.Message.Name, next.Item.SentAt));
            shard.Handle(next);
        }

        Assert.Empty(shard.Plan());
        Assert.True(shard.Queue(OwedQueues.Messages) is { Pending: 0, Dead: 0 });

        static Send Note(string name) => Message("wallet/a", name);
    }

    [Theory]
    [InlineData(Current, HourMs, 0, false)]
    [InlineData(Current, WeekMs, 0, true)]
    [InlineData(Current, HourMs, WeekMs, true)]
    [InlineData(Released, WeekMs, 0, false)]
    public void A_repeated_message_is_held_if_its_receiver_may_have_forgotten_it(int importer, ulong afterMs, ulong pauseMs, bool isHeld)
    {
        var source = new TestShard(Current);
        source.Commit(Loan, Setting(Timer("pay", Start + 1)));
        TestShard shard = Import(source.Export(Loan), importer, afterMs);
        shard.Wait(pauseMs);

        shard.Handle(Assert.Single(shard.Plan()), Sending(Message("wallet/a"), Message(Loan), Call("cards")));

        Assert.Equal(isHeld ? (2, 1L) : (3, 0L), (shard.Plan().Count, shard.Queue(OwedQueues.Messages).Dead));
    }

    [Fact]
    public void A_held_question_that_is_dropped_is_answered_in_doubt()
    {
        TestShard shard = Import(new PutBack(), Current, afterMs: 0);
        shard.Commit(Loan, Sending(InDoubt(new Send(Message("wallet/a")) { WantsAnswer = true, Deadline = Start + HourMs })));

        shard.ChangeDead(DeadLetterAction.Drop);
        shard.Wait(HourMs);

        Assert.True(Assert.Single(shard.Plan()).Item.Call.Message.Answer is { Failure: not "", IsTimedOut: false });
        Assert.Equal(1, shard.Queue(OwedQueues.Messages).Pending);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_backup_from_the_middle_of_an_upgrade_repeats_the_earlier_ids_after_any_pause_and_a_later_put_back_does_not(int restores)
    {
        var sender = new TestShard(Released);
        var receiver = new TestShard(Released);
        receiver.Commit("wallet/a", new Outcome());
        sender.Raise(Current);
        sender.Wait(1);
        sender.Commit(Loan, Sending(Message("wallet/a")));
        for (uint restore = 0; restore < restores; restore++)
        {
            sender = RestoreAndPause(sender, restore);
            receiver = RestoreAndPause(receiver, restore);
        }

        Attempt repeated = Assert.Single(sender.Plan());
        sender.Commit("loan/b", Setting(Timer("bill", sender.Now - HourMs)));
        sender.Commit("loan/b", new Outcome { PutBack = sender.Export("loan/b") });
        sender.Wait(0);
        sender.Handle(Assert.Single(sender.Plan()), Sending(Message("wallet/a")));
        Attempt putBack = Assert.Single(sender.Plan());

        var history = ShardHeadStarts.ReadHistory(receiver.Machine.Tables, "wallet/a"u8, Current, new LogTime(receiver.Now));
        Assert.True(history.MayPrecedeUpgrade(repeated.HeadStartMs, receiver.Now));
        Assert.False(history.MayPrecedeUpgrade(putBack.HeadStartMs, receiver.Now));

        static TestShard RestoreAndPause(TestShard shard, uint number)
        {
            TestShard restored = shard.Restore(incarnation: 8 + number, generation: 9 + number);
            restored.Wait(HourMs);
            restored.Raise(Current);
            restored.Wait(WeekMs);
            restored.Commit("other/a", new Outcome());
            return restored;
        }
    }

    private static Send InDoubt(Send send) => new(send) { HeadStartMs = Doubt };

    private static TestShard Import(PutBack line, int version, ulong afterMs)
    {
        var shard = new TestShard(version, incarnation: 8);
        shard.Wait(afterMs);
        shard.Commit(Loan, new Outcome { PutBack = line });
        shard.Wait(0);
        return shard;
    }
}
