using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Schedules;

/// <param name="Since">When the declaring node started, or began to lead. New times count from then, however long the call takes.</param>
internal sealed record DeclareSchedule(string Cron, string TimeZone, DateTimeOffset Since);

/// <summary>Declares other times than the stored ones. Release 0.5.0 does not know it, and so cannot take them for its own message.</summary>
internal sealed record ChangeSchedule(DeclareSchedule Declaration);

/// <summary>Each message of a schedule has the key of its own time, whichever firing sends it.</summary>
[MaySkipPeriods]
internal sealed record ScheduleDue;

/// <summary>Of times that have replaced others. Release 0.5.0 lets it wait, whereas it would send its message at any times.</summary>
[MaySkipPeriods]
internal sealed record ChangedScheduleDue;

/// <summary>It is refused, so that it stays among the dead letters until an operator has seen it.</summary>
internal sealed record ScheduleNotice(string Text);

/// <summary>Only the requeue of a dead letter delivers it. It sends the message of a time that the schedule has skipped.</summary>
internal sealed record MissedRun(DateTimeOffset Time);

internal sealed class ScheduleState
{
    public string Cron { get; set; } = "";

    public string TimeZone { get; set; } = "";

    /// <summary>No message is owed for this time, or an earlier one.</summary>
    public DateTimeOffset DoneThrough { get; set; }

    /// <summary>Null if the times have never changed.</summary>
    public FormerTimes? Former { get; set; }
}

/// <summary>One declared schedule, with its name as the id. See docs/design/processes.md.</summary>
[SharedByTenants]
internal sealed class ScheduleEntity : Entity<ScheduleState>
{
    public const string TypeName = "actorphysics.schedule";

    private const string NextTimer = "next";
    private const string MissedTimer = "missed";

    private Schedule Times => new() { Cron = State.Cron, TimeZone = State.TimeZone };

    /// <summary>The first time that has come and has had no message; null if there is none.</summary>
    private DateTimeOffset? FirstOwed => Calendar.FindNext(Times, State.DoneThrough) is { } next && next <= Now ? next : null;

    private DeclaredSchedule? Declared => Context.Type.Types.Schedules.GetValueOrDefault(Id);

    private object Due => State.Former is null ? new ScheduleDue() : new ChangedScheduleDue();

    public static void Handle(ScheduleNotice notice) => throw new RefusedException(notice.Text);

    public void Handle(ChangeSchedule change) => Handle(change.Declaration);

    public void Handle(ChangedScheduleDue _) => Handle(new ScheduleDue());

    /// <summary>The leader's build makes the messages, so its times count, whichever node declares.</summary>
    public void Handle(DeclareSchedule request)
    {
        var requested = new Schedule { Cron = request.Cron, TimeZone = request.TimeZone };
        Schedule times = Declared?.Times ?? requested;
        Adopt(times, since: times.Equals(requested) && request.Since < Now ? request.Since : Now);
    }

    public void Handle(MissedRun run) => SendMessageOf(RequireDeclared(), run.Time);

    public void Handle(ScheduleDue _)
    {
        DeclaredSchedule declared = RequireDeclared();
        Adopt(declared.Times, since: Now);

        // A clock that was far ahead must not silence the schedule until the true time gets there.
        bool wasAhead = State.DoneThrough > Now + TimeSpan.FromMilliseconds((long)(2 * ClockSkew.MaxMs));
        if (FirstOwed is null && !wasAhead)
        {
            return;
        }

        DateTimeOffset doneBefore = State.DoneThrough;
        State.DoneThrough = declared.CatchesUp && FirstOwed is { } first ? first : Calendar.FindLast(Times, Now);
        object message = SendMessageOf(declared, State.DoneThrough);
        if (!message.GetType().IsDefined(typeof(MaySkipPeriodsAttribute), inherit: false))
        {
            Context.Outcome.Missed = FindSkipped(doneBefore);
        }

        ContinueIfOwing();
    }

    private DeclaredSchedule RequireDeclared() => Declared ?? throw new EntityException(
        EntityFailure.UnknownRequest,
        "This build has no such schedule. If it is gone for good, run "
            + $"'actorphysics entities delete {TypeName} {Id} --force'.");

    /// <summary>The times between the last run and the present one; null if there are none.</summary>
    private MissedPeriods? FindSkipped(DateTimeOffset doneBefore)
    {
        ulong present = (ulong)State.DoneThrough.ToUnixTimeMilliseconds();
        ulong[] times =
        [
            .. Calendar.TimesAfter(Times, (ulong)Math.Max(0, doneBefore.ToUnixTimeMilliseconds()))
                .TakeWhile(time => time < present).Take(PeriodLimits.MaxLetters),
        ];
        if (times is [])
        {
            return null;
        }

        MissedPeriods skipped = Calendar.Count(Times, after: times[^1], through: present - 1);
        skipped.Timer = NextTimer;
        skipped.MakeUps.Add(times.Select(time => new MakeUp
        {
            Due = time,
            Message = Context.Encode(Context.Type, new MissedRun(DateTimeOffset.FromUnixTimeMilliseconds((long)time))),
        }));
        return skipped;
    }

    private object SendMessageOf(DeclaredSchedule declared, DateTimeOffset time)
    {
        TimeZoneInfo zone = TimeZoneInfo.FindSystemTimeZoneById(State.TimeZone);
        (string id, object message) = declared.Create(TimeZoneInfo.ConvertTime(time, zone));
        RequireHandler(declared.Receiver, message);
        Context.Send(declared.Receiver, id, message);

        // Whichever timer sends it, and however late, the message has the id of its scheduled time.
        Context.Outcome.Sends[^1].Firing = new CalendarFiring { Timer = NextTimer, Due = (ulong)time.ToUnixTimeMilliseconds() };
        return message;
    }

    /// <summary>This build has the schedule, so the mistake is its own, and the timer must not wait for another build.</summary>
    private void RequireHandler(Type receiver, object message)
    {
        try
        {
            _ = Context.Type.Types.Require(receiver).HandlerOf(message);
        }
        catch (EntityException fault) when (fault.Failure == EntityFailure.UnknownRequest)
        {
            throw new EntityException(EntityFailure.HandlerFailed, fault.Message, fault);
        }
    }

    private void Adopt(Schedule times, DateTimeOffset since)
    {
        if (times.Equals(Times))
        {
            return;
        }

        // No build is here to make the message of a missed time, so the new times take over from it.
        if (Exists && FirstOwed is { } missed && missed <= since)
        {
            since = missed.AddMilliseconds(-1);
        }

        since = since > State.DoneThrough ? since : State.DoneThrough;
        if (Exists)
        {
            var change = new ChangeOfTimes(State, times, since);
            if (change.FindIrregularity(Now) is { } text)
            {
                Send<ScheduleEntity>(Id, new ScheduleNotice($"{text} The times went from '{State.Cron}' to '{times.Cron}'."));
            }

            State.Former = new FormerTimes(State.Cron, State.TimeZone, since, change.LastRun);
        }

        State.Cron = times.Cron;
        State.TimeZone = times.TimeZone;
        State.DoneThrough = since;
        Context.SetCronTimer(NextTimer, times, Calendar.FindNext(times, Context.NowMs), Due);
        Context.Outcome.Timers[^1].KeepsCause = true;
        ContinueIfOwing();
    }

    private void ContinueIfOwing()
    {
        if (FirstOwed is not null)
        {
            SetTimer(MissedTimer, TimeSpan.Zero, Due);
        }
    }
}
