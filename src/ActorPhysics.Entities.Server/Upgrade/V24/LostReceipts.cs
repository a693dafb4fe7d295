using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// An import can bring a state from the history that a restore has discarded. That state has had messages whose receipts are gone, and which
/// the restored senders repeat. Invariant: a shard before version 24 notes no such state. See docs/design/rewinds.md.
/// </summary>
internal static class LostReceipts
{
    // It decides replicated state, so it cannot change.
    private const int MaxExamined = 4096;

    public static void NoteImport(EntityTables tables, ReadOnlySpan<byte> entity, PutBackRow row, ulong stateClock)
    {
        if (IsDiscarded(tables, entity, stateClock))
        {
            row.LostThrough = Math.Max(row.LostThrough, stateClock >> StreamRequests.ClockCounterBits);
        }
    }

    /// <summary>Whether the last message of a state with this clock may be one that a restore has discarded.</summary>
    public static bool IsDiscarded(EntityTables tables, ReadOnlySpan<byte> entity, ulong stateClock)
    {
        ulong time = stateClock >> StreamRequests.ClockCounterBits;
        bool mayHaveExpiredHere = time > tables.Catalog.RestoredAt + ClockSkew.MaxMs && time + ReceiptRules.KeyLifetimeMs < tables.Horizon;
        return tables.Catalog.RestoredClock != 0 && stateClock > 1 && !mayHaveExpiredHere && !IsOfThisHistory(tables, entity, stateClock);
    }

    /// <summary>The restore's own clock is only the last resort, since repeated erasures raise it into the discarded history.</summary>
    private static bool IsOfThisHistory(EntityTables tables, ReadOnlySpan<byte> entity, ulong stateClock)
    {
        byte[] prefix = EntityKeys.Owned(EntityTable.Receipts, entity, "m"u8);
        int examined = 0;
        for (StoreCursor receipt = tables.Store.Scan(prefix, KeyBounds.After(prefix)); receipt.MoveNext();)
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

        return PutBacksFeature.Find(tables, entity)?.UndoneReceipts.Any(repair => repair.To == stateClock) == true;
    }
}
