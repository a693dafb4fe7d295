using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Clocks;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// What version 21 of the machine does in place of <see cref="SkippedPeriods"/>. For as long as a timer was overdue, it holds its entity's requests
/// with subjects that follow from it. Logs and rows of that version need it.
/// </summary>
internal static class HeldSubjects
{
    /// <summary>Call before the outcome's sends are queued.</summary>
    public static void MarkSubjects(in EntityWrite write, Outcome outcome, OutcomeIds ids)
    {
        if (ids.Cause is not { } cause)
        {
            return;
        }

        if (outcome.SkipsPeriods && write.Context.MachineVersion < EntityRequests.SkippedPeriodsVersion)
        {
            Begin(write, EffectIds.RootOf(cause), HeadStart.LengthOf(ids.HeadStartMs));
        }

        if (outcome.Sends.Count == 0 || !Cover(write.Tables, write.Entity, cause, write.Context.Time))
        {
            return;
        }

        foreach (Send send in Sends.In(outcome).Where(static send => send.Subject != ""))
        {
            send.HeadStartMs = HeadStart.Combine(send.HeadStartMs, HeadStart.InDoubt(KeyDoubt.Order));
        }
    }

    /// <summary>Whether the work with this id follows from a timer whose periods are in doubt.</summary>
    public static bool Cover(EntityTables tables, ReadOnlySpan<byte> entity, ByteString id, LogTime now) =>
        PutBacksFeature.Find(tables, entity)?.PeriodDoubt is { } doubt && now.UnixMilliseconds <= doubt.Until
        && (doubt.Root == "" || doubt.Root == EffectIds.RootOf(id));

    /// <summary>Call when an operator forces or drops one of the entity's held requests.</summary>
    public static void End(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        if (PutBacksFeature.Find(tables, entity) is { PeriodDoubt: not null } row)
        {
            row.PeriodDoubt = null;
            PutBacksFeature.Save(tables, entity, row);
        }
    }

    /// <param name="overdueMs">After as long again, the timer has fired once for each skipped period.</param>
    private static void Begin(in EntityWrite write, string root, ulong overdueMs)
    {
        PutBackRow row = PutBacksFeature.Find(write.Tables, write.Entity) ?? new PutBackRow();
        ulong now = write.Context.Time.UnixMilliseconds;
        PeriodDoubt doubt = row.PeriodDoubt is { } earlier && now <= earlier.Until ? earlier : new PeriodDoubt { Root = root };
        doubt.Root = doubt.Root == root ? root : "";
        doubt.Until = Math.Max(doubt.Until, now + overdueMs + ClockSkew.MaxMs);
        row.PeriodDoubt = doubt;
        PutBacksFeature.Save(write.Tables, write.Entity, row);
    }
}
