using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Cronos;

namespace ActorPhysics.Entities.Types;

/// <summary>Finds the due times of calendar timers. Only the leader does, because nodes may differ in what they know of time zones.</summary>
internal static class Calendar
{
    private const int FieldsWithSeconds = 6;

    // These stand before the weekday. A stored expression has only the second, so that one without a mark means "both".
    private const char BothDays = '&';
    private const char EitherDay = '|';

    /// <param name="due">Its first occurrence after <paramref name="now"/>.</param>
    /// <exception cref="ArgumentException">
    /// The expression is malformed, is ambiguous or never occurs, or the time zone is unknown.
    /// </exception>
    public static Schedule Parse(string cron, string timeZone, ulong now, out ulong due)
    {
        string stored = ToStored(Names.Require(cron, "cron expression"));
        var schedule = new Schedule { Cron = stored, TimeZone = Names.Require(timeZone, "time zone") };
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

        RequireOneMeaning(cron);
        return due != 0 ? schedule : throw new ArgumentException($"The time '{cron}' never comes.", nameof(cron));
    }

    /// <summary>The first occurrence after a time, in Unix milliseconds; 0 if there is none.</summary>
    /// <exception cref="FormatException">The cron expression is malformed.</exception>
    /// <exception cref="TimeZoneNotFoundException">This node does not know the time zone.</exception>
    public static ulong FindNext(Schedule schedule, ulong after) => TimesAfter(schedule, after).FirstOrDefault();

    /// <summary>Counts the occurrences after one time and up to another, as far as a record of them does.</summary>
    /// <inheritdoc cref="FindNext(Schedule, ulong)" path="/exception"/>
    public static MissedPeriods Count(Schedule schedule, ulong after, ulong through)
    {
        var missed = new MissedPeriods();
        foreach (ulong time in TimesAfter(schedule, after).TakeWhile(time => time <= through).Take(PeriodLimits.MaxCounted))
        {
            missed.First = missed.Count++ == 0 ? time : missed.First;
            missed.Last = time;
        }

        if (missed.Count == PeriodLimits.MaxCounted)
        {
            missed.Last = (ulong)FindLast(schedule, DateTimeOffset.FromUnixTimeMilliseconds((long)through)).ToUnixTimeMilliseconds();
        }

        return missed;
    }

    /// <summary>The occurrences after a time, in Unix milliseconds.</summary>
    /// <inheritdoc cref="FindNext(Schedule, ulong)" path="/exception"/>
    public static IEnumerable<ulong> TimesAfter(Schedule schedule, ulong after)
    {
        CronExpression[] alternatives = AlternativesOf(schedule.Cron);
        TimeZoneInfo zone = TimeZoneInfo.FindSystemTimeZoneById(schedule.TimeZone);
        DateTimeOffset time = DateTimeOffset.FromUnixTimeMilliseconds((long)after);
        while (alternatives.Min(cron => cron.GetNextOccurrence(time, zone)) is { } next)
        {
            time = next;
            yield return (ulong)next.ToUnixTimeMilliseconds();
        }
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

    private static string ToStored(string cron) =>
        FieldsOf(cron) is [.., [BothDays, not EitherDay, ..]] ? cron.Remove(cron.IndexOf(BothDays, StringComparison.Ordinal), 1) : cron;

    /// <summary>Crontab reads two kinds of day as "either", and Cronos as "both". In both, a field with a star names no day.</summary>
    private static void RequireOneMeaning(string cron)
    {
        if (FieldsOf(cron) is [.., [not ('*' or '?'), ..], _, [not ('*' or '?' or BothDays or EitherDay), ..] weekday] fields)
        {
            string start = string.Join(' ', fields[..^1]);
            throw new ArgumentException(
                $"'{cron}' names both a day of the month and a weekday. Write '{start} {BothDays}{weekday}' if both must "
                + $"match, or '{start} {EitherDay}{weekday}' if either is enough, as in crontab.",
                nameof(cron));
        }
    }

    /// <summary>The expressions of which one must match.</summary>
    private static CronExpression[] AlternativesOf(string cron)
    {
        string[] fields = FieldsOf(cron);
        CronFormat format = fields.Length == FieldsWithSeconds ? CronFormat.IncludeSeconds : CronFormat.Standard;
        if (fields is not [.. var time, var day, var month, [EitherDay, .. var weekday]])
        {
            return [CronExpression.Parse(cron, format)];
        }

        // A field that names no day adds none.
        return day is "*" or "?" || weekday is "*" or "?" ? [With(day, weekday)] : [With(day, "*"), With("*", weekday)];

        CronExpression With(string days, string weekdays) =>
            CronExpression.Parse(string.Join(' ', [.. time, days, month, weekdays]), format);
    }

    private static string[] FieldsOf(string cron) => cron.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
}
