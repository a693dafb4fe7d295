using ActorPhysics.Wire.Protos.Entities;
using Cronos;

namespace ActorPhysics.Entities.Types;

/// <summary>Finds the due times of calendar timers. Only the leader does, because nodes may differ in what they know of time zones.</summary>
internal static class Calendar
{
    private const int FieldsWithSeconds = 6;

    /// <param name="due">Its first occurrence after <paramref name="now"/>.</param>
    /// <exception cref="ArgumentException">The expression is malformed or never occurs, or the time zone is unknown.</exception>
    public static Schedule Parse(string cron, string timeZone, ulong now, out ulong due)
    {
        var schedule = new Schedule { Cron = Names.Require(cron, "cron expression"), TimeZone = Names.Require(timeZone, "time zone") };
        try
        {
            // .NET ignores the case of an id that it has cached, which the next process has not.
            string known = TimeZoneInfo.FindSystemTimeZoneById(timeZone).Id;
            schedule.TimeZone = known.Equals(timeZone, StringComparison.OrdinalIgnoreCase) ? known : timeZone;
            due = FindNext(schedule, now);
        }
        catch (FormatException fault)
        {
            // Cronos quotes a zero character where the expression ends too early.
            string reason = fault.Message.Replace("\0", "", StringComparison.Ordinal);
            throw new ArgumentException($"'{cron}' is no cron expression of five or six fields. {reason}", nameof(cron));
        }
        catch (TimeZoneNotFoundException fault)
        {
            throw new ArgumentException(
                $"This machine knows no time zone '{timeZone}'. A container may lack the package tzdata. "
                + "Windows knows IANA names, and other systems know Windows names, only if you remove InvariantGlobalization from the project.",
                nameof(timeZone),
                fault);
        }

        return due != 0 ? schedule : throw new ArgumentException($"The time '{cron}' never comes.", nameof(cron));
    }

    /// <summary>The first occurrence after a time, in Unix milliseconds; 0 if there is none.</summary>
    /// <exception cref="FormatException">The cron expression is malformed.</exception>
    /// <exception cref="TimeZoneNotFoundException">This node does not know the time zone.</exception>
    public static ulong FindNext(Schedule schedule, ulong after)
    {
        bool hasSeconds = FieldsOf(schedule).Length == FieldsWithSeconds;
        var cron = CronExpression.Parse(schedule.Cron, hasSeconds ? CronFormat.IncludeSeconds : CronFormat.Standard);
        TimeZoneInfo zone = TimeZoneInfo.FindSystemTimeZoneById(schedule.TimeZone);
        return (ulong)(cron.GetNextOccurrence(DateTimeOffset.FromUnixTimeMilliseconds((long)after), zone)?.ToUnixTimeMilliseconds() ?? 0);
    }

    /// <summary>Null if there is none.</summary>
    public static DateTimeOffset? FindNext(Schedule schedule, DateTimeOffset after) =>
        FindNext(schedule, (ulong)Math.Max(0, after.ToUnixTimeMilliseconds())) is var next and not 0
            ? DateTimeOffset.FromUnixTimeMilliseconds((long)next)
            : null;

    /// <summary>The last occurrence up to a time, by bisection.</summary>
    public static DateTimeOffset FindLast(Schedule schedule, DateTimeOffset through)
    {
        ulong end = (ulong)through.ToUnixTimeMilliseconds();
        ulong low = 0;
        for (ulong high = end; low < high;)
        {
            ulong middle = low + ((high - low) / 2);
            ulong next = FindNext(schedule, middle);
            (low, high) = next != 0 && next <= end ? (next, high) : (low, middle);
        }

        return DateTimeOffset.FromUnixTimeMilliseconds((long)low);
    }

    /// <summary>False if this node cannot read the schedule.</summary>
    public static bool TryFindNext(Schedule schedule, ulong after, out ulong due)
    {
        try
        {
            due = FindNext(schedule, after);
            return true;
        }
        catch (Exception fault) when (fault is FormatException or ArgumentException or TimeZoneNotFoundException or InvalidTimeZoneException)
        {
            due = 0;
            return false;
        }
    }

    /// <summary>Whether a repeating timer falls due a second time by then, and so skips that time if it has yet to fire.</summary>
    public static bool IsDueAgainBy(TimerRow timer, ulong time) => timer.Due < time && (timer.Schedule is { } schedule
        ? TryFindNext(schedule, timer.Due, out ulong next) && next != 0 && next <= time
        : timer.PeriodMs != 0 && timer.PeriodMs <= time - timer.Due);

    /// <summary>Whether it names days of the month and weekdays. As in crontab, a field that begins with a star names none.</summary>
    public static bool RestrictsBothDays(Schedule schedule) => FieldsOf(schedule) is [.., [not ('*' or '?'), ..], _, [not ('*' or '?'), ..]];

    private static string[] FieldsOf(Schedule schedule) => schedule.Cron.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
}
