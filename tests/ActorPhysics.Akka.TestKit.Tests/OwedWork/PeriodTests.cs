using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Akka.Testing.Tests.OwedWork;

/// <summary>Each period of a repeating timer or a schedule runs, or leaves a record. The clock begins on 1 January 2000.</summary>
public sealed class PeriodTests
{
    private const string Schedules = "actorphysics.schedule";
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Each_failed_firing_leaves_a_letter_that_a_requeue_makes_up_for(bool isCron)
    {
        await using Office office = await Office.StartAsync();
        await office.ActAsync(Daily(isCron));
        office.World.Refused = ["tick"];
        await office.PassAsync(3 * Day);
        office.World.Refused = [];
        await office.PassAsync(Day);

        Assert.Equal(3, (await office.FailuresAsync()).Length);
        Assert.Equal(new RequeueResult(3, 0), await office.RequeueAsync());
        Assert.Equal("tick, tick, tick, tick", await office.NotesAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_periods_of_outages_share_one_record_which_fails_no_test_and_needs_force(bool isCron)
    {
        await using Office office = await Office.StartAsync();
        await office.ActAsync(Daily(isCron));

        await office.App.AdvanceAsync(3 * Day);
        await office.App.AdvanceAsync(2 * Day);

        string record = Assert.Single(await office.FailuresAsync());
        Assert.Matches("3 periods from 2000-01-03.* to 2000-01-06.* have not run: 3 missed, 0 failed", record);
        Assert.Equal(OwedQueues.Periods, Assert.Single(await office.LettersAsync()).Effect.Destination);
        Assert.Equal(new RequeueResult(0, 1), await office.RequeueAsync());
        Assert.Equal(new RequeueResult(1, 0), await office.RequeueAsync(force: true));
        Assert.Equal("tick, tick, tick, tick, tick", await office.NotesAsync());
        Assert.Empty(await office.LettersAsync());
    }

    [Fact]
    public async Task A_timer_that_keeps_failing_has_a_bounded_number_of_letters_that_account_for_every_period()
    {
        await using Office office = await Office.StartAsync();
        await office.ActAsync(Daily(isCron: false));
        office.World.Refused = ["tick"];

        await office.PassAsync(20 * Day);

        string[] failures = await office.FailuresAsync();
        Assert.Equal(17, failures.Length);
        Assert.Contains("0 missed, 4 failed. The last failure: No tick.", failures[^1], StringComparison.Ordinal);
        office.World.Refused = [];
        await office.RequeueAsync(force: true);
        Assert.Equal(20, (await office.NotesAsync())!.Split(',').Length);
    }

    [Fact]
    public async Task The_periods_that_pass_during_the_retries_of_a_firing_are_counted()
    {
        await using Office office = await Office.StartAsync();
        await office.ActAsync(Daily(isCron: false));
        office.World.Refused = ["tick"];

        await office.App.AdvanceAsync(2 * Day, allowFailures: true);

        Assert.Collection(
            await office.FailuresAsync(),
            failed => Assert.Contains("No tick.", failed, StringComparison.Ordinal),
            missed => Assert.Contains("has missed the period of 2000-01-03", missed, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_message_that_may_skip_periods_keeps_only_its_latest_failure()
    {
        await using Office office = await Office.StartAsync();
        await office.ActAsync(new Act { Polls = true });
        await office.App.AdvanceAsync(Day);
        Assert.Empty(await office.FailuresAsync());

        office.World.Refused = ["poll"];
        await office.PassAsync(TimeSpan.FromHours(3));

        Assert.Single(await office.FailuresAsync());
    }

    [Fact]
    public async Task An_erasure_removes_the_records_of_its_timers()
    {
        await using Office office = await Office.StartAsync();
        await office.ActAsync(Daily(isCron: false));
        await office.App.AdvanceAsync(3 * Day);

        await office.ActAsync(new Act { Erases = true });

        Assert.Empty(await office.LettersAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_schedule_lists_each_time_that_it_has_missed_or_failed_and_can_send_it_later(bool fails)
    {
        bool isBroken = false;
        await using Office office = await Office.StartAsync(physics => physics.AddSchedule<Clerk>(
            "daily", "0 0 * * *", "UTC", time => isBroken ? throw new RefusedException("No.") : ($"{time:dd}", new Write("run"))));
        await office.PassAsync(Day);

        isBroken = fails;
        await (fails ? office.PassAsync(2 * Day) : Task.CompletedTask);
        isBroken = false;
        await office.App.AdvanceAsync(fails ? Day : 3 * Day);

        Assert.Collection(
            await office.FailuresAsync(Schedules),
            first => Assert.Contains("period of 2000-01-03", first, StringComparison.Ordinal),
            second => Assert.Contains("period of 2000-01-04", second, StringComparison.Ordinal));
        Assert.Equal(new RequeueResult(2, 0), await office.RequeueAsync(force: true));
        Assert.Equal(["02", "03", "04", "05"], (await office.App.Entities.States<ClerkState>().ListAsync()).Items.Keys);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 16)]
    public async Task A_long_outage_of_a_schedule_leaves_a_bounded_number_of_records(bool maySkip, int expected)
    {
        await using Office office = await Office.StartAsync(physics =>
            physics.AddSchedule<Clerk>("daily", "0 0 * * *", "UTC", _ => ("anna", maySkip ? new Poll() : new Write("run"))));
        await office.PassAsync(Day);

        await office.App.AdvanceAsync(100 * Day);
        await office.App.AdvanceAsync(100 * Day);

        string[] records = await office.FailuresAsync(Schedules);
        Assert.Equal(expected, records.Length);
        Assert.Equal(maySkip ? 0 : 1, records.Count(record => record.Contains("183 missed", StringComparison.Ordinal)));
    }

    private static Act Daily(bool isCron) => isCron ? new Act { Cron = "0 0 * * *" } : new Act { Every = new Tick(Day) };
}
