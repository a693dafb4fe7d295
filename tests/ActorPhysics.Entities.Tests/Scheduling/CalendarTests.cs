using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities.Tests.Scheduling;

public sealed class CalendarTests
{
    // These tests run with InvariantGlobalization, under which Windows knows only its own names of time zones.
    private static readonly string Berlin = OperatingSystem.IsWindows() ? "W. Europe Standard Time" : "Europe/Berlin";

    private readonly EntityTester<Alarm, AlarmState> _alarm = new(start: Utc(2030, 3, 29, 12));

    [Fact]
    public async Task A_cron_timer_follows_its_time_zone_through_the_change_to_summer_time()
    {
        await _alarm.AskAsync(new Every("0 9 * * *", Berlin));
        await _alarm.AdvanceAsync(TimeSpan.FromDays(3));

        Assert.Equal([Utc(2030, 3, 30, 8), Utc(2030, 3, 31, 7), Utc(2030, 4, 1, 7)], _alarm.State!.Rang);
    }

    [Theory]
    [InlineData("every day", "UTC", "is no cron expression")]
    [InlineData("* * *", "UTC", "is no cron expression")]
    [InlineData("0 0 30 2 *", "UTC", "never comes")]
    [InlineData("0 9 * * *", "Europe/Atlantis", "knows no time zone")]
    public async Task A_bad_schedule_fails_the_call(string cron, string zone, string expected)
    {
        ArgumentException refusal = await Assert.ThrowsAsync<ArgumentException>(() => _alarm.AskAsync(new Every(cron, zone)));

        Assert.Contains(expected, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\0', refusal.ToString());
        Assert.Empty(_alarm.Timers);
    }

    [Fact]
    public void A_time_zone_is_stored_as_the_next_process_will_know_it()
    {
        var context = new HandlerContext(new EntityTypes { AddsOnDemand = true }.Require(typeof(Alarm)), "a", _alarm.Now, true, new AlarmState());

        context.SetCronTimer("first", "0 9 * * *", Berlin, new Ring());
        context.SetCronTimer("second", "0 9 * * *", Berlin.ToLowerInvariant(), new Ring());

        Assert.Equal([Berlin, Berlin], context.Outcome.Timers.Select(timer => timer.Schedule.TimeZone));
    }

    [Fact]
    public async Task A_timer_at_an_instant_fires_then_or_at_once_if_that_has_passed()
    {
        await _alarm.AskAsync(new At(Utc(2020, 1, 1, 0)));
        await _alarm.AdvanceAsync(TimeSpan.Zero);
        await _alarm.AskAsync(new At(Utc(2030, 3, 30, 5)));
        await _alarm.AdvanceAsync(TimeSpan.FromDays(9));

        Assert.Equal([Utc(2030, 3, 29, 12), Utc(2030, 3, 30, 5)], _alarm.State!.Rang);
    }

    private static DateTimeOffset Utc(int year, int month, int day, int hour) => new(year, month, day, hour, 0, 0, TimeSpan.Zero);

    public sealed record Every(string Cron, string Zone);

    public sealed record At(DateTimeOffset Instant);

    public sealed record Ring;

    public sealed class AlarmState
    {
        public List<DateTimeOffset> Rang { get; } = [];
    }

    public sealed class Alarm : Entity<AlarmState>
    {
        public void Handle(Every every) => SetCronTimer("ring", every.Cron, every.Zone, new Ring());

        public void Handle(At at) => SetTimerAt("ring", at.Instant, new Ring());

        public void Handle(Ring ring) => State.Rang.Add(Now);
    }
}
