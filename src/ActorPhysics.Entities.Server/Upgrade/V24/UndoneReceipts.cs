using System.Buffers.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// If both sides of a message are put back, the sender repeats it, and the receiver's state lacks it. So its receipt no longer counts.
/// Invariant: a shard before version 23 stores no such clocks. See docs/design/rewinds.md.
/// </summary>
internal static class UndoneReceipts
{
    // It decides replicated state, so it cannot change.
    private const int MaxRepairs = 16;

    // Stands for a handling by release 0.5.0, whose receipts have no clock.
    private const ulong Untimed = 0;

    /// <summary>Call before a receipt is stored.</summary>
    public static void NoteHandling(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, Origin origin, Receipt receipt)
    {
        bool isNeeded = context.MachineVersion == EntityVersions.Release06
            || (context.MachineVersion > EntityVersions.Release06 && PutBacksFeature.Find(tables, entity) is not null);
        if (!isNeeded || !IsPlainMessage(origin))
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
