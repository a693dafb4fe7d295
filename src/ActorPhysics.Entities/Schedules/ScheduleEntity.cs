using ActorPhysics.Entities.Types;
using ActorPhysics.Protocol.Clocks;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Schedules;

/// <param name="Since">When the declaring node started. A new schedule counts from then, however long the cluster takes to form.</param>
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
internal sealed class ScheduleEntity : Entity<ScheduleState>
{
    public const string TypeName = "actorphysics.schedule";

    private const string NextTimer = "next";
    private const string MissedTimer = "missed";

    private Schedule Times => new() { Cron = State.Cron, TimeZone = State.TimeZone };

    /// <summary>The first time that has come and has had no message; null if there is none.</summary>
    private DateTimeOffset? FirstOwed => Calendar.FindNext(Times, State.DoneThrough) is { } next && next <= Now ? next : null;

    public void Handle(DeclareSchedule declared)
    {
        if ((State.Cron, State.TimeZone) == (declared.Cron, declared.TimeZone))
        {
            return;
        }

        if (Exists && FirstOwed < declared.Since)
        {
            throw new RefusedException("The schedule has yet to send what an outage has delayed.");
        }

        DateTimeOffset since = declared.Since < Now ? declared.Since : Now;
        State.Cron = declared.Cron;
        State.TimeZone = declared.TimeZone;
        State.DoneThrough = since > State.DoneThrough ? since : State.DoneThrough;
        SetCronTimer(NextTimer, State.Cron, State.TimeZone, new ScheduleDue());
        ContinueIfOwing();
    }

    public void Handle(ScheduleDue _)
    {
        DeclaredSchedule declared = Context.Type.Types.Schedules.GetValueOrDefault(Id) ?? throw new EntityException(
            EntityFailure.UnknownRequest,
            $"This build has no such schedule. If it is gone for good, run 'actorphysics entities delete {TypeName} {Id}'.");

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
