using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// The times between which work that a put-back repeats may first have run; null for other work. All that follows from the work inherits them, so
/// that a message knows after any wait whether its receiver may have forgotten it. Invariant: a shard before version 16 stores none.
/// </summary>
internal static class FirstRuns
{
    /// <summary>For work in a put-back that repeats nothing.</summary>
    public static TimeRange None => new() { From = EntityRequests.MaxTime };

    /// <summary>Drops a range that a command has brought, as long as an older replica would.</summary>
    public static TimeRange? Admit(in ApplyContext context, TimeRange? firstRun) =>
        context.MachineVersion >= EntityRequests.FirstRunsVersion ? firstRun : null;

    /// <param name="known">What the line says; null if the work cannot have run before it was due.</param>
    public static TimeRange? OfPutBack(in ApplyContext context, TimeRange? known, ulong due) =>
        Admit(context, Between(known?.From ?? due, context.Time.UnixMilliseconds));

    /// <summary>For work that follows after a delay. Null if the put-back came before that had passed.</summary>
    public static TimeRange? After(TimeRange? firstRun, ulong delayMs) => firstRun is null ? null : Between(firstRun.From + delayMs, firstRun.To);

    /// <summary>A schedule that gets new times takes over the work of its timer.</summary>
    public static TimeRange? OfReplacedTimer(EntityTables tables, ReadOnlySpan<byte> entity, Outcome outcome) =>
        tables.Catalog.HasPutBacks && outcome.Timers.FirstOrDefault(static each => each.KeepsCause) is { } timer
            ? TimerRows.Find(tables, entity, timer.Name)?.FirstRun
            : null;

    private static TimeRange? Between(ulong from, ulong to) => from <= to ? new TimeRange { From = from, To = to } : null;
}
