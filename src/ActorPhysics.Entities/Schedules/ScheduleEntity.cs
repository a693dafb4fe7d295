using ActorPhysics.Entities.Types;
using ActorPhysics.Protocol.Clocks;
using ActorPhysics.Wire.Protos.Entities;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Schedules;

/// <param name="Since">When the declaring node started, or began to lead. New times count from then, however long the call takes.</param>
internal sealed record DeclareSchedule(string Cron, string TimeZone, DateTimeOffset Since);

internal sealed record ScheduleDue;

internal sealed class ScheduleState
{
    public string Cron { get; set; } = "";

    public string TimeZone { get; set; } = "";

    /// <summary>No message is owed for this time, or an earlier one.</summary>
    public DateTimeOffset DoneThrough { get; set; }
}

/// <summary>One declared schedule, with its name as the id. See docs/design/processes.md.</summary>
internal sealed partial class ScheduleEntity : Entity<ScheduleState>
{
    public const string TypeName = "actorphysics.schedule";

    private const string NextTimer = "next";
    private const string MissedTimer = "missed";

    private Schedule Times => new() { Cron = State.Cron, TimeZone = State.TimeZone };

    /// <summary>The first time that has come and has had no message; null if there is none.</summary>
    private DateTimeOffset? FirstOwed => Calendar.FindNext(Times, State.DoneThrough) is { } next && next <= Now ? next : null;

    private DeclaredSchedule? Declared => Context.Type.Types.Schedules.GetValueOrDefault(Id);

    /// <summary>The leader's build makes the messages, so its times count, whichever node declares.</summary>
    public void Handle(DeclareSchedule request)
    {
        var requested = new Schedule { Cron = request.Cron, TimeZone = request.TimeZone };
        Schedule times = Declared?.Times ?? requested;
        Adopt(times, since: times.Equals(requested) && request.Since < Now ? request.Since : Now);
    }

    public void Handle(ScheduleDue _)
    {
        DeclaredSchedule declared = Declared ?? throw new EntityException(
            EntityFailure.UnknownRequest,
            $"This build has no such schedule. If it is gone for good, run 'actorphysics entities delete {TypeName} {Id}'.");
        Adopt(declared.Times, since: Now);

        // A clock that was far ahead must not silence the schedule until the true time gets there.
        bool wasAhead = State.DoneThrough > Now + TimeSpan.FromMilliseconds((long)(2 * ClockSkew.MaxMs));
        if (FirstOwed is null && !wasAhead)
        {
            return;
        }

        State.DoneThrough = declared.CatchesUp && FirstOwed is { } first ? first : Calendar.FindLast(Times, Now);
        TimeZoneInfo zone = TimeZoneInfo.FindSystemTimeZoneById(State.TimeZone);
        (string id, object message) = declared.Create(TimeZoneInfo.ConvertTime(State.DoneThrough, zone));
        Context.Send(declared.Receiver, id, message);

        // Whichever timer sends it, and however late, the message has the id of its scheduled time.
        Context.Outcome.Sends[^1].Firing = new CalendarFiring { Timer = NextTimer, Due = (ulong)State.DoneThrough.ToUnixTimeMilliseconds() };
        ContinueIfOwing();
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The schedule '{Name}' has new times, and had not sent the message of {Missed:u}. Only its new times since then get one")]
    private static partial void TimeReplaced(ILogger logger, string name, DateTimeOffset missed);

    private void Adopt(Schedule times, DateTimeOffset since)
    {
        if (times.Equals(Times))
        {
            return;
        }

        // No build is here to make the message of a missed time, so the new times take over from it.
        if (Exists && FirstOwed is { } missed)
        {
            since = missed <= since ? missed.AddMilliseconds(-1) : since;
            if (Context.Logger is { } logger)
            {
                TimeReplaced(logger, Id, missed);
            }
        }

        State.Cron = times.Cron;
        State.TimeZone = times.TimeZone;
        State.DoneThrough = since > State.DoneThrough ? since : State.DoneThrough;
        SetCronTimer(NextTimer, State.Cron, State.TimeZone, new ScheduleDue());
        Context.Outcome.Timers[^1].KeepsCause = true;
        ContinueIfOwing();
    }

    private void ContinueIfOwing()
    {
        if (FirstOwed is not null)
        {
            SetTimer(MissedTimer, TimeSpan.Zero, new ScheduleDue());
        }
    }
}
