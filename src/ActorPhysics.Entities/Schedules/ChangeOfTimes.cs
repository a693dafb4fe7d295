using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Schedules;

/// <summary>The times of a schedule before its last change.</summary>
/// <param name="LastRun">Of these or any earlier times; null if there was none.</param>
internal sealed record FormerTimes(string Cron, string TimeZone, DateTimeOffset Until, DateTimeOffset? LastRun);

/// <summary>Finds out whether a change of a schedule's times loses or doubles a run. See docs/design/processes.md.</summary>
/// <param name="state">As it is before the change.</param>
/// <param name="since">The new times count after this.</param>
internal sealed class ChangeOfTimes(ScheduleState state, Schedule next, DateTimeOffset since)
{
    private const int MaxCounted = 1000;

    private readonly Schedule _old = new() { Cron = state.Cron, TimeZone = state.TimeZone };

    /// <summary>Null if the schedule has never run.</summary>
    public DateTimeOffset? LastRun =>
        state.DoneThrough != state.Former?.Until && IsTimeOf(_old, state.DoneThrough) ? state.DoneThrough : state.Former?.LastRun;

    /// <summary>Says what an operator should check; null if every period has one run.</summary>
    public string? FindIrregularity(DateTimeOffset now) => FindUnsent(now) ?? FindUnevenTurn() ?? FindUnevenGap();

    private static bool IsTimeOf(Schedule times, DateTimeOffset time) => Calendar.FindNext(times, time.AddMilliseconds(-1)) == time;

    private static List<DateTimeOffset> TimesOf(Schedule times, DateTimeOffset after, DateTimeOffset through)
    {
        List<DateTimeOffset> found = [];
        while (found.Count < MaxCounted && Calendar.FindNext(times, after) is { } time && time <= through)
        {
            found.Add(time);
            after = time;
        }

        return found;
    }

    private static TimeSpan? PeriodAt(Schedule times, DateTimeOffset time) => Calendar.FindNext(times, time) - Calendar.FindLast(times, time);

    private static string TextOf(int count) => count == MaxCounted ? $"{count} or more" : $"{count}";

    private string? FindUnsent(DateTimeOffset now)
    {
        List<DateTimeOffset> owed = TimesOf(_old, state.DoneThrough, now);
        return owed.FindAll(time => !IsTimeOf(next, time)) switch
        {
            _ when owed.Count == MaxCounted => $"Runs from {owed[0]:u} to {now:u} were not sent, except at the new times.",
            [] => null,
            [var only] => $"The run of {only:u} was not sent.",
            var lost => $"{TextOf(lost.Count)} runs from {lost[0]:u} to {lost[^1]:u} were not sent.",
        };
    }

    /// <summary>Times that return, as after a canary, expect as many runs as they would have had.</summary>
    private string? FindUnevenTurn()
    {
        if (state.Former is not { } former || (former.Cron, former.TimeZone) != (next.Cron, next.TimeZone))
        {
            return null;
        }

        int runs = TimesOf(_old, former.Until, state.DoneThrough).Count;
        int expected = TimesOf(next, former.Until, since).Count;
        return runs == expected && runs < MaxCounted
            ? null
            : $"From {former.Until:u} to {since:u}, another build had {TextOf(runs)} runs in place of {TextOf(expected)}.";
    }

    /// <summary>A gap is regular if it lies between the periods of both times, give or take half of the shorter one.</summary>
    private string? FindUnevenGap()
    {
        DateTimeOffset last = LastRun ?? Calendar.FindLast(_old, state.DoneThrough);
        if (Calendar.FindNext(next, since) is not { } first || PeriodAt(_old, last) is not { } before || PeriodAt(next, since) is not { } after)
        {
            return null;
        }

        (TimeSpan shorter, TimeSpan longer) = before < after ? (before, after) : (after, before);
        if (first - last >= longer + (shorter / 2))
        {
            return $"A period may be skipped: there is no run between {last:u} and {first:u}.";
        }

        return LastRun is not null && first - last <= shorter / 2 ? $"A period may be served twice: at {last:u} and at {first:u}." : null;
    }
}
