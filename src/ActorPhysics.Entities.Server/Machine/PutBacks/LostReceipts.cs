using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Formats;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.PutBacks;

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

    /// <summary>
    /// When the former cluster may first have sent a message that a restore repeats, by any clock. It is 0 for other work, for a message that an
    /// operator has forced, and for those whose repeats a process recognizes by its own state.
    /// </summary>
    public static ulong FirstTimeOf(EntityTables tables, ReadOnlySpan<byte> sender, OwedItem item, LogTime now)
    {
        ulong headStart = ShardHeadStarts.Of(tables, item, now);
        ulong ageMs = HeadStart.IsOfPutBack(headStart) ? 0 : HeadStart.LengthOf(headStart);
        if (ageMs == 0 || item.IsInherited || item.Call.Message is null or { Name: ['$', ..] } or { StepTag: not 0, Answer: not null })
        {
            return 0;
        }

        ulong due = new LogTime(ShardHeadStarts.FormerEnd(tables, now)).MillisecondsSince(new LogTime(ageMs + ClockSkew.MaxMs));
        return Math.Max(due, TimeOfLineBefore(tables, sender, item) + 1);
    }

    /// <param name="firstTime">See <see cref="FirstTimeOf"/>.</param>
    public static bool MayHaveHad(EntityTables tables, ReadOnlySpan<byte> entity, ulong firstTime) =>
        firstTime != 0 && firstTime <= PutBacksFeature.Find(tables, entity)?.LostThrough;

    /// <summary>
    /// What an entity sends after its import, it had not sent by the time of its line. An answer is no such thing, since its request may be older.
    /// Returns 0 for those, and without an import.
    /// </summary>
    private static ulong TimeOfLineBefore(EntityTables tables, ReadOnlySpan<byte> sender, OwedItem item) =>
        item.Call.Message is { Answer: null, Parts.Count: 0 } && PutBacksFeature.Find(tables, sender) is { UndoneSends: [.., var line] }
        && item.Number > line.To
            ? line.From >> StreamRequests.ClockCounterBits
            : 0;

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
