using System.Buffers.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Upgrade;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.PutBacks;

/// <summary>
/// If both sides of a message are put back, the sender repeats it, and the receiver's state lacks it. So its receipt no longer counts.
/// Invariant: a shard before version 23 stores no such clocks. See docs/design/repair.md.
/// </summary>
internal static class UndoneReceipts
{
    // It decides replicated state, so it cannot change.
    private const int MaxRepairs = 16;

    private const int MaxExamined = 4096;

    // Stands for a handling by release 0.5.0, whose receipts have no clock.
    private const ulong Untimed = 0;

    /// <summary>Call before a receipt is stored.</summary>
    public static void NoteHandling(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, Origin origin, Receipt receipt)
    {
        if (context.MachineVersion < EntityVersions.Release06 || !IsPlainMessage(origin))
        {
            return;
        }

        // A later put-back may bring a state that has had one of the earlier times.
        if (IsRepeat(origin) && ReceiptTable.Find(tables, entity, origin.Receipt.Span) is { } undone)
        {
            receipt.HandledAt.Add(HandlingsOf(undone));
        }

        receipt.HandledAt.Add(tables.Tick(context.Time));
    }

    /// <summary>
    /// The clock of an entity's state in a backup: that of its last message or repair, and at least 1. The shard's own would be too late, since
    /// repeated erasures raise it.
    /// </summary>
    public static ulong ClockOfState(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        ulong clock = PutBacksFeature.Find(tables, entity)?.UndoneReceipts.LastOrDefault()?.To ?? 1;
        byte[] prefix = EntityKeys.Owned(EntityTable.Receipts, entity, "m"u8);
        for (StoreCursor row = tables.Store.Scan(prefix, KeyBounds.After(prefix)); row.MoveNext();)
        {
            clock = Math.Max(clock, Receipt.Parser.ParseFrom(row.Value).HandledAt.LastOrDefault());
        }

        return clock;
    }

    /// <summary>Whether the present state may have had a message that a state with this clock lacks.</summary>
    public static bool MayHaveHandledSince(EntityTables tables, ReadOnlySpan<byte> entity, ulong stateClock)
    {
        IList<ClockRange> repairs = PutBacksFeature.Find(tables, entity)?.UndoneReceipts ?? [];
        byte[] prefix = EntityKeys.Owned(EntityTable.Receipts, entity, "m"u8);
        int examined = 0;
        for (StoreCursor row = tables.Store.Scan(prefix, KeyBounds.After(prefix)); row.MoveNext();)
        {
            if (++examined > MaxExamined || Receipt.Parser.ParseFrom(row.Value).HandledAt.Any(clock => clock > stateClock && !Lacks(repairs, clock)))
            {
                return true;
            }
        }

        return false;
    }

    public static void NoteRepair(in EntityWrite write, Outcome outcome)
    {
        if (!outcome.HasStateClock)
        {
            return;
        }

        PutBackRow row = PutBacksFeature.Find(write.Tables, write.Entity) ?? new PutBackRow();
        Append(row.UndoneReceipts, new ClockRange { From = outcome.StateClock, To = write.Tables.Tick(write.Context.Time) });
        PutBacksFeature.Save(write.Tables, write.Entity, row);
    }

    public static void Append(IList<ClockRange> repairs, ClockRange repair)
    {
        repairs.Add(repair);
        if (repairs.Count > MaxRepairs)
        {
            repairs.RemoveAt(0);
        }
    }

    /// <summary>Whether a sender that was put back repeats the message, and the entity's state lacks each time that it was handled.</summary>
    public static bool IsUndone(EntityTables tables, ReadOnlySpan<byte> entity, Origin origin, Receipt receipt) =>
        !receipt.IsFinal && IsRepeat(origin) && PutBacksFeature.Find(tables, entity) is { } row
        && HandlingsOf(receipt).All(clock => clock == Untimed
            ? IsPlainMessage(origin) && UntimedReceipts.IsLacking(tables, row, origin)
            : Lacks(row.UndoneReceipts, clock));

    /// <summary>
    /// A message that was given up has a new receipt for each requeue. After a put-back its repeat may be handled under an earlier one, so either
    /// must stop the other. Returns the reply of such another handling that the state has had; null if there is none.
    /// </summary>
    public static CallReply? FindOtherHandling(EntityTables tables, ReadOnlySpan<byte> entity, Origin origin)
    {
        if (!IsPlainMessage(origin) || PutBacksFeature.Find(tables, entity) is not { UndoneSends.Count: > 0 } repairs)
        {
            return null;
        }

        ReadOnlySpan<byte> name = origin.Receipt.Span;
        byte[] first = EntityKeys.Owned(EntityTable.Receipts, entity, name.IndexOf((byte)'#') is >= 0 and var mark ? name[..mark] : name);
        for (StoreCursor row = tables.Store.Scan(first, [.. first, (byte)'#' + 1]); row.MoveNext();)
        {
            if (Receipt.Parser.ParseFrom(row.Value) is { Reply.Kind: ReplyKind.Done, HandledAt: [.., var clock] } other
                && !Lacks(repairs.UndoneReceipts, clock))
            {
                return other.Reply;
            }
        }

        return null;
    }

    /// <summary>Follows the state's history back. A repair after the backup of a later one is not part of it.</summary>
    public static bool Lacks(IList<ClockRange> repairs, ulong clock)
    {
        ulong through = ulong.MaxValue;
        foreach (ClockRange repair in repairs.Reverse())
        {
            if (repair.To > through)
            {
                continue;
            }

            // A state of an unknown time counts as having had every message.
            if (clock > repair.From)
            {
                return repair.From != 0 && clock < repair.To;
            }

            through = repair.From;
        }

        return false;
    }

    private static IEnumerable<ulong> HandlingsOf(Receipt receipt) => receipt.HandledAt.DefaultIfEmpty(Untimed);

    private static bool IsRepeat(Origin origin) => origin.FirstRun is not null || HeadStart.IsOfPutBack(origin.HeadStartMs);

    /// <summary>False also for the messages of an entity to itself since its put-back, whose receipts each further one renews.</summary>
    private static bool IsPlainMessage(Origin origin) => origin.Receipt.Span is [(byte)'m', ..] name
        && (name.IndexOf((byte)'#') is not (>= 0 and var mark)
            || (Utf8Parser.TryParse(name[(mark + 1)..], out uint closed, out _) && closed < PutBacksFeature.ReceiptsPerPutBack));
}
