using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Rewinds;

/// <summary>The orders of events that <c>simulate --rewinds</c> meets too rarely, or cannot wait for.</summary>
public sealed class PutBackTests
{
    private const string Anna = "purse/anna";
    private const string Ben = "purse/ben";
    private const ulong HourMs = 3_600_000;

    private readonly TestShard _shard = new(EntityVersions.Release07);

    private EntityTables Tables => _shard.Machine.Tables;

    [Fact]
    public void A_frozen_entity_takes_no_commit_and_begins_no_attempt_until_it_is_thawed()
    {
        _shard.Commit(Anna, Sending(Call("cards")));
        _shard.Freeze(Anna);

        Assert.Equal(Verdict.Conflict, _shard.Commit(Anna, new Outcome()));
        Assert.Empty(_shard.Plan());
        _shard.Thaw(Anna);

        Assert.Single(_shard.Plan());
        Assert.Equal(Verdict.Done, _shard.Commit(Anna, new Outcome()));
    }

    [Fact]
    public void The_late_commands_of_a_killed_import_change_nothing()
    {
        _shard.Commit(Anna, new Outcome());
        BackupEntity line = _shard.Export(Anna);
        _shard.Freeze(Anna, id: 10);
        _shard.Freeze(Anna, id: 20);

        Assert.True(_shard.Step(Anna, new PutBackStep { Id = 10, Thaw = true }).IsFrozen);
        Assert.Equal(Verdict.Conflict, _shard.Replace(line, id: 10));
        _shard.Thaw(Anna, id: 20);

        Assert.False(_shard.Step(Anna, new PutBackStep { Id = 10, Freeze = 0 }).IsFrozen);
    }

    [Fact]
    public void A_message_of_the_undone_history_is_fenced_and_one_from_outside_passes_with_the_fence()
    {
        BackupEntity[] lines = [_shard.Export(Anna), _shard.Export(Ben)];
        _shard.Commit(Anna, Sending(Message(Ben)));
        _shard.Commit("shop/a", Sending(Message(Ben)));
        List<Attempt> underWay = _shard.Plan();
        _shard.PutBack(lines);

        foreach (Attempt late in underWay)
        {
            CallReply reply = PutBackGate.FindReply(Tables, CallOf(late))!;
            Assert.Equal(ReplyKind.Fenced, reply.Kind);
            _shard.End(late, EntityDeliverer.ResultOf(late, reply));
        }

        Attempt again = Assert.Single(_shard.Plan());
        Assert.Equal("shop/a", OwnerOf(again));
        Assert.Null(PutBackGate.FindReply(Tables, CallOf(again)));
    }

    [Fact]
    public void A_message_whose_handler_ran_before_the_put_back_has_no_effect_after_it()
    {
        BackupEntity line = _shard.Export(Ben);
        _shard.Commit(Anna, Sending(Message(Ben)));
        EntityRequest handled = _shard.RequestOf(Ben, new Outcome { Origin = Assert.Single(_shard.Plan()).ToOrigin() });

        _shard.PutBack([line]);

        Assert.Equal(Verdict.Conflict, _shard.Apply(handled));
    }

    [Fact]
    public void More_work_than_one_step_takes_is_replaced_whole_and_in_order_through_a_restart()
    {
        _shard.Commit(Anna, Sending(Enumerable.Range(0, 2500).Select(number => Call("cards", $"{number}"))));
        BackupEntity line = _shard.Export(Anna);
        _shard.Commit(Anna, Sending(Enumerable.Repeat(new Send(Call("mail")) { IsUnordered = true }, 500)));
        _shard.Freeze(Anna);
        _shard.Replace(line);

        TestShard restarted = _shard.Restart();
        restarted.Thaw(Anna);

        Assert.Equal(Enumerable.Range(0, 2500).Select(number => $"{number}"), restarted.ReadWaiting()
            .Select(item => item.RequestName));
        Assert.Equal((2500, 0), (restarted.Queue("cards").Pending, restarted.Queue("mail").Pending));
    }

    [Fact]
    public void One_item_is_released_alone_and_a_dropped_call_is_answered_in_doubt()
    {
        _shard.Commit(Anna, Sending(Call("cards", "A"), Call("cards", "B"), Call("cards", "C")));
        _shard.PutBack([_shard.Export(Anna)]);
        Assert.Empty(_shard.Plan());

        _shard.Decide(_shard.ReadWaiting()[1], drops: false);
        Assert.Empty(_shard.Plan());
        _shard.Decide(_shard.ReadWaiting()[0], drops: true);

        Attempt[] begun = [.. _shard.Plan().OrderBy(attempt => attempt.Item.Call.Message.Name, StringComparer.Ordinal)];
        Assert.Equal([("A", true), ("B", false)], begun.Select(
            each => (each.Item.Call.Message.Name, each.Item.Call.Message.Answer is { HasFailure: true })));
        Array.ForEach(begun, attempt => _shard.End(attempt, AttemptResult.Done()));
        Assert.Empty(_shard.Plan());
        _shard.Release();
        Assert.False(Assert.Single(_shard.Plan()).IsFirst);
    }

    [Fact]
    public void A_receipt_that_is_put_back_lasts_a_day_from_then_and_no_longer()
    {
        var keyed = new Origin { Receipt = ByteString.CopyFromUtf8("kfirst") };
        _shard.Commit(Anna, new Outcome { Origin = keyed });
        BackupEntity line = _shard.Export(Anna);
        PassHours(20);
        _shard.PutBack([line]);

        PassHours(20);
        Assert.NotNull(ReceiptTable.Find(Tables, "purse/anna"u8, keyed.Receipt.Span));
        PassHours(6);
        Assert.Null(ReceiptTable.Find(Tables, "purse/anna"u8, keyed.Receipt.Span));
    }

    [Fact]
    public void The_letters_of_the_backup_come_back_and_later_ones_go()
    {
        _shard.Commit(Anna, Setting(Timer("once", Start)));
        _shard.Wait(1);
        _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Dead("first"));
        _shard.Plan();
        BackupEntity line = _shard.Export(Anna);
        _shard.Commit(Anna, Sending(Message(Ben)));
        _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Dead("second"));
        _shard.Plan();

        _shard.PutBack([line]);
        PassHours(1);

        Assert.Empty(_shard.Plan());
        Assert.StartsWith("first", Assert.Single(_shard.Machine.ReadDead()).Reason, StringComparison.Ordinal);
        _shard.ChangeDead(DeadLetterAction.ForceRequeue);
        Assert.Equal(Verdict.Done, _shard.Handle(Assert.Single(_shard.Plan())));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void What_the_last_release_holds_still_waits_after_the_upgrade(bool isTimer)
    {
        var shard = new TestShard(EntityVersions.Release06);
        var held = new Send(Call("cards")) { HeadStartMs = HeadStart.InDoubt(KeyDoubt.Release, HourMs) };
        TimerRow hourly = Timer("bill", Start + HourMs, HourMs);
        hourly.Skipped = new TimeRange { From = Start, To = Start + (5 * HourMs) };
        hourly.Cause = EffectIds.OfClock(5, "bill");
        shard.Commit(Anna, isTimer
            ? new Outcome { PutBack = new PutBack { ReplacesTimers = true, Timers = { hourly } } }
            : Sending(held));
        shard.Wait(HourMs);
        Assert.Empty(shard.Plan());

        shard.Raise(EntityVersions.Release07);
        shard.Wait(10_000);
        if (isTimer)
        {
            shard.Handle(Assert.Single(shard.Plan()), Sending(Call("cards")));
        }

        Assert.Empty(shard.Plan());
        Assert.Equal(RepeatedTimers.RewindId, Assert.Single(shard.ReadWaiting()).Rewind);
    }

    private static EntityCall CallOf(Attempt message) => new()
    {
        Key = message.Item.Call.Key,
        Origin = message.ToOrigin(),
        Queued =
            new Queued { Since = message.Item.Since, PutBack = message.PutBack?.Id ?? 0, Fence = message.Row.Fence },
    };

    private void PassHours(int hours)
    {
        for (int minute = 0; minute < hours * 60; minute++)
        {
            _shard.Wait(60_000);
            _shard.Commit("shop/a", new Outcome());
        }
    }
}
