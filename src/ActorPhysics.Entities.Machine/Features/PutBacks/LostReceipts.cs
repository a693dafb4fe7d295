using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Clocks;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// An import can bring a state from the history that a restore has discarded. That state has had messages whose receipts are gone, and which
/// the restored senders repeat. Invariant: a shard before version 24 notes no such state. See docs/design/repair.md.
/// </summary>
internal static class LostReceipts
{
    // It decides replicated state, so it cannot change.
    private const int MaxExamined = 4096;

    public static void NoteImport(EntityTables tables, ReadOnlySpan<byte> entity, PutBackRow row, ulong stateClock)
    {
        if (tables.Catalog.RestoredClock != 0 && stateClock > 1 && !IsOfThisHistory(tables, entity, row, stateClock))
        {
            row.LostThrough = Math.Max(row.LostThrough, stateClock >> StreamRequests.ClockCounterBits);
        }
    }

    /// <summary>
    /// When the former cluster may first have sent a message that a restore repeats. It is 0 for other work, for a message that an operator has
    /// forced, and for those whose repeats a process recognizes by its own state.
    /// </summary>
    public static ulong FirstTimeOf(EntityTables tables, OwedItem item, LogTime now)
    {
        ulong headStart = HeadStart.Of(tables, item, now);
        ulong ageMs = HeadStart.IsOfPutBack(headStart) ? 0 : HeadStart.LengthOf(headStart);
        if (ageMs == 0 || item.IsInherited || item.Call.Message is null or { Name: ['$', ..] } or { StepTag: not 0, Answer: not null })
        {
            return 0;
        }

        ulong end = HeadStart.FormerEnd(tables, now);
        return end > ageMs ? end - ageMs : 1;
    }

    /// <param name="firstTime">See <see cref="FirstTimeOf"/>.</param>
    public static bool MayHaveHad(EntityTables tables, ReadOnlySpan<byte> entity, ulong firstTime) =>
        firstTime != 0 && PutBacksFeature.Find(tables, entity) is { LostThrough: > 0 and var through } && firstTime <= through + ClockSkew.MaxMs;

    /// <summary>The restore's own clock is only the last resort, since repeated erasures raise it into the discarded history.</summary>
    private static bool IsOfThisHistory(EntityTables tables, ReadOnlySpan<byte> entity, PutBackRow row, ulong stateClock)
    {
        byte[] prefix = EntityKeys.Owned(EntityTable.Receipts, entity, "m"u8);
        int examined = 0;
        for (StoreCursor receipt = tables.Store.Scan(prefix, EntityKeys.After(prefix)); receipt.MoveNext();)
        {
            if (Receipt.Parser.ParseFrom(receipt.Value).HandledAt.Contains(stateClock))
            {
                return true;
            }

            if (++examined == MaxExamined)
            {
                return stateClock <= tables.Catalog.RestoredClock;
            }
        }

        return row.UndoneReceipts.Any(repair => repair.To == stateClock);
    }
}
