using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>Most clocks are behind for a while, so the log's time is set back by mistake.</summary>
public sealed class ClockReturnTests
{
    private const ulong Minute = 60_000;
    private const ulong Day = 24 * 60 * Minute;
    private const ulong Year = 365 * Day;

    private readonly TestShard _shard = new();

    [Fact]
    public void A_timer_from_before_keeps_its_time_and_one_from_meanwhile_gets_its_delay_anew()
    {
        Set("before", 30 * Day);
        _shard.Wait(Day);
        _shard.Commit("a/1", new Outcome());
        Rewind(Start - Year);
        Set("meanwhile", 10 * Day);

        Assert.Empty(FiredAt(Start + Day + Minute));

        Assert.Equal((Start + (30 * Day), Start + (11 * Day) + Minute), (DueOf("before"), DueOf("meanwhile")));
        Assert.Equal(["meanwhile", "before"], FiredAt(Start + (30 * Day)));
    }

    [Fact]
    public void A_second_start_with_the_wrong_clock_does_not_hide_the_first()
    {
        Set("before", 30 * Day);
        Rewind(Start - Year);
        _shard.Wait(10 * Minute);
        _shard.Commit("a/1", new Outcome());
        Rewind(Start - Year);
        Assert.Empty(FiredAt(_shard.Machine.NextDue.UnixMilliseconds));

        Assert.Empty(FiredAt(Start + Minute));

        Assert.Equal(Start + (30 * Day), DueOf("before"));
    }

    [Fact]
    public void A_timer_from_after_an_earlier_rewind_is_not_taken_for_one_of_a_later_mistake()
    {
        _shard.Now = Start + Day;
        _shard.Commit("a/1", new Outcome());
        Rewind(Start);
        Set("early", 30 * Day);
        Assert.Empty(FiredAt(_shard.Machine.NextDue.UnixMilliseconds));
        _shard.Now = Start + (29 * Day);
        _shard.Commit("a/1", new Outcome());
        Rewind(Start + (28 * Day));
        Assert.Empty(FiredAt(Start + (29 * Day)));

        Assert.Equal(["early"], FiredAt(Start + (30 * Day)));
    }

    [Fact]
    public void A_calendar_timer_fires_for_no_time_that_had_passed_before()
    {
        var daily = new TimerRow(Timer("daily", Start + Day)) { SetAt = Start, Schedule = new Schedule { Cron = "0 0 * * *", TimeZone = "UTC" } };
        _shard.Commit("a/1", Setting(daily));
        Rewind(Start - Year);

        Assert.Empty(FiredAt(Start + Minute));

        Assert.Equal(new DateTimeOffset(2027, 1, 16, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds(), (long)DueOf("daily"));
    }

    [Fact]
    public void After_clocks_were_ahead_the_time_walks_past_their_mark_and_delays_nothing()
    {
        _shard.Now = Start + Day;
        Set("wrong", 2 * Day);
        Rewind(Start);
        Set("right", 3 * Day);

        Assert.InRange(_shard.Machine.NextDue.UnixMilliseconds, Start + Day - Minute, Start + Day - 1);
        Assert.Empty(FiredAt(_shard.Machine.NextDue.UnixMilliseconds));
        Assert.Equal(["wrong"], FiredAt(Start + (2 * Day)));
        Assert.Equal(["right"], FiredAt(Start + (3 * Day)));
    }

    [Theory]
    [InlineData(Start - Year)]
    [InlineData(Start + Year)]
    public void A_delay_counts_from_the_time_of_the_log_if_the_setter_contradicts_it(ulong setAt)
    {
        _shard.Commit("a/1", Setting(new TimerRow(Timer("t", setAt + Day)) { SetAt = setAt }));

        Assert.Equal(Start + Day, DueOf("t"));
    }

    [Fact]
    public void Receipts_expire_again_a_day_after_a_clock_has_made_up_for_decades()
    {
        const ulong Corrected = Start + (50 * Year);
        _shard.Commit("a/1", new Outcome());
        _shard.Now = Corrected;
        WorkUntil(Corrected + Day - Minute);
        Assert.InRange(_shard.Machine.Tables.Horizon, Start, Start + (3 * Day));

        WorkUntil(Corrected + (3 * Day));
        Assert.InRange(_shard.Machine.Tables.Horizon, _shard.Now - Minute, _shard.Now);

        void WorkUntil(ulong end)
        {
            for (; _shard.Now < end; _shard.Now += Minute)
            {
                _shard.Commit("a/1", new Outcome());
            }
        }
    }

    private void Set(string name, ulong delay) =>
        _shard.Commit("a/1", Setting(new TimerRow(Timer(name, _shard.Now + delay)) { SetAt = _shard.Now }));

    private ulong DueOf(string name) => TimerRows.ReadAll(_shard.Machine.Tables, "a/1"u8).Single(timer => timer.Name == name).Due;

    private void Rewind(ulong time)
    {
        _shard.Now = time;
        _shard.Apply(CommandKind.RewindTime, []);
        Assert.Empty(FiredAt(time));
    }

    private List<string> FiredAt(ulong time)
    {
        List<string> fired = [];
        _shard.Now = time;
        while (_shard.Machine.NextDue <= new LogTime(time))
        {
            _shard.Wait(0);
        }

        while (_shard.Plan() is [Attempt attempt])
        {
            fired.Add(attempt.Item.Call.Message.Name);
            _shard.Handle(attempt);
        }

        return fired;
    }
}
