using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// The times between which work that a put-back repeats may first have run; null for other work. All that follows from the work inherits them, so
/// that a message knows after any wait whether its receiver may have forgotten it. Invariant: a shard before version 16 stores none.
/// </summary>
internal static class FirstRuns
{
    /// <param name="known">What the line says; null if nothing.</param>
    /// <param name="headStart">The one that the put-back gives the work. It covers the time since the work was due.</param>
    public static TimeRange? OfPutBack(in ApplyContext context, TimeRange? known, ulong headStart)
    {
        ulong now = context.Time.UnixMilliseconds;
        return context.MachineVersion < EntityVersions.Release06 || (known is null && headStart == 0)
            ? null
            : Between(known?.From ?? now - Math.Min(now, HeadStart.LengthOf(headStart)), now);
    }

    /// <summary>For work that follows after a delay. Null if the put-back came before that had passed.</summary>
    public static TimeRange? After(TimeRange? firstRun, ulong delayMs) => firstRun is null ? null : Between(firstRun.From + delayMs, firstRun.To);

    /// <summary>Notes that the item may also have been sent at that time.</summary>
    public static void Include(OwedItem item, ulong time) =>
        item.FirstRun = Between(Math.Min(time, item.FirstRun?.From ?? time), Math.Max(time, item.FirstRun?.To ?? time));

    /// <summary>
    /// What an outcome passes on. It can take over the work of a timer: a schedule does when it gets new times, and a process when another wait
    /// leads to the step of its delay.
    /// </summary>
    /// <param name="handled">Of the timer or message that the handler got.</param>
    public static TimeRange? OfOutcome(EntityTables tables, ReadOnlySpan<byte> entity, Outcome outcome, TimeRange? handled)
    {
        if (!tables.Catalog.HasPutBacks)
        {
            return handled;
        }

        string? name = outcome.Timers.FirstOrDefault(static each => each.KeepsCause)?.Name
            ?? (outcome.Origin is { Caller: 0 } && EndsWait(outcome) ? StepItems.DelayTimer : null);
        TimeRange? taken = name is null ? null : TimerRows.Find(tables, entity, name)?.FirstRun;
        return taken is null || handled is null ? taken ?? handled : Between(Math.Min(taken.From, handled.From), Math.Max(taken.To, handled.To));
    }

    /// <summary>Whether it removes the delay of a step, and has work whose ids derive from the wait.</summary>
    private static bool EndsWait(Outcome outcome) =>
        (outcome.Deleted || outcome.Erases || outcome.Timers.Any(static timer => timer.Name == StepItems.DelayTimer))
        && (outcome.Sends.Any(static send => !send.Cause.IsEmpty) || outcome.Timers.Any(static timer => !timer.Cause.IsEmpty));

    private static TimeRange? Between(ulong from, ulong to) => from <= to ? new TimeRange { From = from, To = to } : null;
}
