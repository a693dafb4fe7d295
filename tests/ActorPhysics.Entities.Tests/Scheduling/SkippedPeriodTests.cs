using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using static ActorPhysics.Entities.Tests.Scheduling.HourlyLoan;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A timer bills each hour. Its entity comes back from a backup, and lacks the hours since. The tests start on a Friday at 8:00.</summary>
public sealed class SkippedPeriodTests : LostHoursHarness
{
    public static TheoryData<Kind, Return, Detour, bool> Ways
    {
        get
        {
            TheoryData<Kind, Return, Detour, bool> ways = [];
            foreach ((Kind kind, Return way, Detour detour, bool startsLater) in
                from kind in Enum.GetValues<Kind>()
                from way in Enum.GetValues<Return>()
                from detour in Enum.GetValues<Detour>()
                from startsLater in (bool[])[false, true]
                select (kind, way, detour, startsLater))
            {
                ways.Add(kind, way, detour, startsLater);
            }

            return ways;
        }
    }

    public static TheoryData<Kind, Return> Skipping => new()
    {
        { Kind.Periodic, Return.Restore },
        { Kind.Periodic, Return.PutBack },
        { Kind.Cron, Return.Restore },
        { Kind.Cron, Return.PutBack },
        { Kind.RenewedPeriodic, Return.Restore },
        { Kind.RenewedCron, Return.Restore },
        { Kind.RenewedCron, Return.PutBack },
        { Kind.Periodic, Return.PutBackWithoutTimers },
        { Kind.Cron, Return.PutBackWithoutTimers },
        { Kind.Chain, Return.PutBackWithoutTimers },
    };

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task No_numbered_bill_goes_out_under_a_second_key(Kind kind, Return way, Detour detour, bool startsLater)
    {
        TestShard shard = await GoBackAsync(new Terms(kind, Detour: detour) { StartsLater = startsLater }, way, hours: 4);

        await RunHoursAsync(shard, 8);

        Assert.InRange(LostCalls.Count, 3, 4);
        AssertKeysAreRight(shard);
        Assert.NotEmpty(NewCallsOf(shard).Concat(HeldMessagesOf(shard)));
    }

    [Theory]
    [InlineData(Kind.Periodic, Return.Restore, false)]
    [InlineData(Kind.Periodic, Return.PutBack, true)]
    [InlineData(Kind.Cron, Return.Restore, true)]
    [InlineData(Kind.Cron, Return.PutBack, false)]
    public async Task No_bill_of_the_clock_goes_out_under_the_key_of_another(Kind kind, Return way, bool hasSubject)
    {
        TestShard shard = await GoBackAsync(new Terms(kind, hasSubject, ByClock: true), way, hours: 3);

        await RunHoursAsync(shard, 4);

        AssertKeysAreRight(shard);
        Assert.Equal([true, true, true, false, false], HoldsOf(shard));
    }

    [Theory]
    [MemberData(nameof(Skipping))]
    public async Task As_many_firings_are_held_as_the_state_lacks(Kind kind, Return way)
    {
        TestShard shard = await GoBackAsync(new Terms(kind), way, hours: 3);

        await RunHoursAsync(shard, 6);

        // A timer that stays does not know at which end of the lost time it has fired.
        int held = way == Return.PutBackWithoutTimers && kind != Kind.Cron ? 4 : 3;
        Assert.Equal([.. Enumerable.Repeat(true, held), false], HoldsOf(shard)[..(held + 1)]);
        Assert.All(OwedListing.ReadDead(shard.Machine.Tables), letter => Assert.Contains("'entities confirm'.", letter.Reason));
    }

    [Theory]
    [InlineData(Kind.Periodic)]
    [InlineData(Kind.Cron)]
    public async Task A_firing_that_was_queued_in_the_backup_is_not_judged_by_the_time_of_that(Kind kind)
    {
        TestShard shard = await OpenAsync(new Terms(kind));
        shard.Wait(HourMs);
        shard = shard.Restore(incarnation: 8);
        shard.Now += 2 * HourMs;

        // The leader begins before it has logged the time.
        foreach (Attempt attempt in shard.Plan())
        {
            await DeliverAsync(shard, attempt);
        }

        await RunAsync(shard, MinuteMs, HourMs, HourMs, HourMs);

        Assert.Equal([true, true, true, false], HoldsOf(shard));
    }

    [Fact]
    public async Task A_calendar_counts_its_times_and_not_the_hours_between_them()
    {
        TestShard shard = await GoBackAsync(new Terms(Kind.Cron) { Cron = "0 9-11 * * *" }, Return.Restore, hours: 3);

        await RunHoursAsync(shard, 24);

        Assert.Equal([true, true, true, false], HoldsOf(shard));
    }

    [Fact]
    public async Task The_doubt_outlasts_an_outage_and_a_restart()
    {
        TestShard shard = await GoBackAsync(new Terms(Kind.Periodic), Return.Restore, hours: 3);
        await RunAsync(shard, 1);

        shard = shard.Restart();
        await RunAsync(shard, 100 * HourMs, HourMs, HourMs);

        Assert.Equal([true, true, true, false], HoldsOf(shard));
    }

    [Theory]
    [InlineData(Kind.Periodic, Return.Restore)]
    [InlineData(Kind.Periodic, Return.PutBack)]
    [InlineData(Kind.Cron, Return.Restore)]
    [InlineData(Kind.Cron, Return.PutBack)]
    [InlineData(Kind.RenewedCron, Return.Restore)]
    [InlineData(Kind.RenewedCron, Return.PutBack)]
    public async Task A_single_overdue_period_has_its_own_key(Kind kind, Return way)
    {
        TestShard shard = await GoBackAsync(new Terms(kind), way, hours: 1);

        await RunHoursAsync(shard, 2);

        Assert.Equal([false, false, false], HoldsOf(shard));
        Assert.Equal(Assert.Single(LostCalls).Id, NewCallsOf(shard)[0].Id);
    }

    [Theory]
    [InlineData(Kind.Chain, false)]
    [InlineData(Kind.Periodic, true)]
    public async Task Timers_that_repeat_each_period_hold_nothing(Kind kind, bool startsLater)
    {
        TestShard shard = await GoBackAsync(new Terms(kind) { StartsLater = startsLater }, Return.Restore, hours: 4);

        await RunHoursAsync(shard, 5);

        Assert.DoesNotContain(true, HoldsOf(shard));
        Assert.Equal(LostCalls.Select(call => call.Id), NewCallsOf(shard).Take(LostCalls.Count).Select(call => call.Id));
    }

    [Theory]
    [InlineData(Kind.Periodic)]
    [InlineData(Kind.Cron)]
    public async Task The_periods_of_an_outage_hold_nothing(Kind kind)
    {
        TestShard shard = await OpenAsync(new Terms(kind));

        await RunAsync(shard, 3 * HourMs, HourMs);

        Assert.Equal([false, false], HoldsOf(shard));
    }

    [Theory]
    [InlineData(Return.Restore)]
    [InlineData(Return.PutBack)]
    [InlineData(Return.PutBackWithoutTimers)]
    public async Task A_timer_that_may_skip_periods_holds_nothing(Return way)
    {
        TestShard shard = await GoBackAsync(new Terms(Kind.Periodic) { IsDeclared = true }, way, hours: 3);

        await RunHoursAsync(shard, 2);

        Assert.Equal([false], HoldsOf(shard).Distinct());
        Assert.Null(Assert.Single(shard.Export(Loan).Timers).Skipped);
    }

    [Theory]
    [MemberData(nameof(Skipping))]
    public async Task Only_a_confirmation_ends_the_doubt(Kind kind, Return way)
    {
        TestShard shard = await GoBackAsync(new Terms(kind), way, hours: 5);
        await RunAsync(shard, way == Return.PutBackWithoutTimers ? HourMs : 1);

        Assert.Equal(1, shard.ChangeDead(DeadLetterAction.ForceRequeue).Changed);
        await RunAsync(shard, HourMs);
        Confirm(shard);
        await RunAsync(shard, HourMs, HourMs);

        Assert.Equal([false, true, false, false], HoldsOf(shard));
    }

    [Theory]
    [InlineData(Return.Restore, false)]
    [InlineData(Return.Restore, true)]
    [InlineData(Return.PutBack, false)]
    [InlineData(Return.PutBack, true)]
    public async Task A_confirmation_does_not_cover_a_timer_that_has_yet_to_skip(Return way, bool startsLater)
    {
        TestShard shard = await GoBackAsync(new Terms(Kind.Cron) { StartsLater = startsLater }, way, hours: 3);

        shard.Wait(1);
        Confirm(shard);
        await RunHoursAsync(shard, 2);

        Assert.Equal([true], HoldsOf(shard).Distinct());
    }

    [Theory]
    [InlineData(Kind.Periodic, Return.Restore)]
    [InlineData(Kind.Cron, Return.Restore)]
    [InlineData(Kind.Cron, Return.PutBack)]
    public async Task A_timer_that_a_client_sets_again_before_it_fires_skips_all_its_periods(Kind kind, Return way)
    {
        TestShard shard = await GoBackAsync(new Terms(kind), way, hours: 3);

        await CallAsync(shard, new Terms(kind));
        await RunHoursAsync(shard, 4);

        Assert.Equal([true, true, true, false], HoldsOf(shard));
    }

    [Theory]
    [InlineData(Kind.Periodic, Return.Restore, false, false)]
    [InlineData(Kind.Periodic, Return.PutBack, true, false)]
    [InlineData(Kind.Cron, Return.Restore, true, true)]
    [InlineData(Kind.Cron, Return.PutBack, false, true)]
    public async Task A_timer_that_is_cancelled_leaves_its_periods_to_the_next(Kind kind, Return way, bool hasFired, bool inOneHandler)
    {
        TestShard shard = await GoBackAsync(new Terms(kind), way, hours: 3);
        await RunAsync(shard, hasFired ? [1] : []);

        await CallAsync(shard, new Stop(inOneHandler ? new Terms(kind) : null));
        await (inOneHandler ? Task.CompletedTask : CallAsync(shard, new Terms(kind)));
        await RunHoursAsync(shard, hasFired ? 3 : 4);

        Assert.Equal([true, true, true, false], HoldsOf(shard));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_confirmation_or_deletion_ends_the_periods_of_a_cancelled_timer(bool confirms)
    {
        TestShard shard = await GoBackAsync(new Terms(Kind.Periodic), Return.Restore, hours: 3);
        await CallAsync(shard, new Stop(Next: null));

        if (confirms)
        {
            Confirm(shard);
        }
        else
        {
            shard.Commit(Loan, new Outcome { Deleted = true });
        }

        await CallAsync(shard, new Terms(Kind.Periodic));
        await RunHoursAsync(shard, 1);

        Assert.Equal([false], HoldsOf(shard));
    }

    [Fact]
    public async Task A_repeating_timer_of_another_name_takes_over_the_periods_of_a_cancelled_one()
    {
        TestShard shard = await GoBackAsync(new Terms(Kind.Periodic), Return.Restore, hours: 3);

        await CallAsync(shard, new Rename(new Terms(Kind.Periodic)));
        await RunHoursAsync(shard, 4);

        Assert.Equal([true, true, true, false], HoldsOf(shard));
    }

    [Fact]
    public async Task The_periods_of_many_cancelled_timers_count_for_each()
    {
        TestShard shard = await OpenAsync(new Terms(Kind.Periodic));
        string[] names = [.. Enumerable.Range(0, 40).Select(number => $"{number}")];
        shard.Commit(Loan, TestShard.Setting([.. names.Select(name => TestShard.Timer(name, shard.Now + HourMs, HourMs))]));
        shard = shard.Restore(incarnation: 8);
        shard.Now += 3 * HourMs;

        shard.Commit(Loan, TestShard.Setting([.. names.Append("bill").Select(name => new TimerRow { Name = name })]));
        await CallAsync(shard, new Terms(Kind.Periodic));
        await RunHoursAsync(shard, 1);

        Assert.Equal([true], HoldsOf(shard));
        Assert.Single(PutBacksFeature.Find(shard.Machine.Tables, "loan/a"u8)!.CancelledPeriods);
    }

    [Fact]
    public async Task A_letter_shows_its_request_until_the_entity_is_erased()
    {
        TestShard shard = await GoBackAsync(new Terms(Kind.Periodic), Return.Restore, hours: 3);
        await RunAsync(shard, 1);
        Assert.Equal("""{"number":1}"""u8.ToArray(), RequestOfLetter());

        shard.Commit(Loan, new Outcome { Deleted = true, Erases = true });

        Assert.Empty(RequestOfLetter());

        byte[] RequestOfLetter() => Assert.Single(OwedListing.ReadDead(shard.Machine.Tables)).Effect.Payload.ToArray();
    }

    [Theory]
    [InlineData(Return.Restore)]
    [InlineData(Return.PutBack)]
    public async Task A_backup_keeps_the_doubt(Return way)
    {
        TestShard shard = await GoBackAsync(new Terms(Kind.Periodic), Return.Restore, hours: 3);
        await RunAsync(shard, 1);

        if (way == Return.Restore)
        {
            shard = shard.Restore(incarnation: 9, generation: 10);
        }
        else
        {
            shard.Commit(Loan, new Outcome { PutBack = shard.Export(Loan) });
        }

        await RunAsync(shard, HourMs, HourMs, HourMs);
        Assert.Equal([true, true, true, false], HoldsOf(shard));
    }

    [Fact]
    public async Task A_timer_that_is_set_again_keeps_the_doubt_and_other_work_has_none()
    {
        TestShard shard = await GoBackAsync(new Terms(Kind.Periodic), Return.Restore, hours: 3);
        await RunAsync(shard, 1);

        Send(shard, new Terms(Kind.Periodic), new Bill(77, HasSubject: false));
        await RunHoursAsync(shard, 3);

        Assert.Equal([true, false, true, true, false], HoldsOf(shard));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_timer_that_stays_is_certain_if_no_firing_has_led_to_it(bool isSetAfterBackup)
    {
        var shard = new TestShard(EntityMachine.Definition.Version);
        TimerRow timer = new(TestShard.Timer("bill", shard.Now + HourMs)) { Message = Encode(new Bill(1, HasSubject: false)) };
        if (isSetAfterBackup)
        {
            shard.Commit(Loan, TestShard.Setting(timer));
        }
        else
        {
            Send(shard, new Terms(Kind.Periodic));
            await RunAsync(shard, 0);
        }

        shard.Wait(MinuteMs);
        shard.Commit(Loan, new Outcome { PutBack = new PutBack { KeepsTimersSince = isSetAfterBackup ? TestShard.Start - 1 : shard.Now - 1 } });
        await RunAsync(shard, HourMs);

        Assert.Equal([false], HoldsOf(shard));
    }

    [Fact]
    public async Task A_firing_that_is_given_up_and_requeued_is_held_and_so_are_the_next()
    {
        TestShard shard = await GoBackAsync(new Terms(Kind.Periodic), Return.Restore, hours: 3);
        shard.Wait(1);
        shard.End(Assert.Single(shard.Plan()), AttemptResult.Dead("It throws."));
        Assert.Empty(shard.Plan());

        Assert.Equal(1, shard.ChangeDead(DeadLetterAction.Requeue).Changed);
        await RunHoursAsync(shard, 3);

        Assert.Equal([true, true, true, false], HoldsOf(shard));
    }
}
