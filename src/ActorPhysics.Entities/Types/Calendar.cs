using ActorPhysics.Wire.Protos.Entities;
using Cronos;

namespace ActorPhysics.Entities.Types;

/// <summary>Finds the due times of calendar timers. Only the leader does, because nodes may differ in what they know of time zones.</summary>
internal static class Calendar
{
    private const int FieldsWithSeconds = 6;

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

    /// <summary>Whether it names days of the month and weekdays. As in crontab, a field that begins with a star names none.</summary>
    public static bool RestrictsBothDays(Schedule schedule) => FieldsOf(schedule) is [.., [not ('*' or '?'), ..], _, [not ('*' or '?'), ..]];

    private static string[] FieldsOf(Schedule schedule) => schedule.Cron.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
}
