using System.Buffers.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// If both sides of a message are put back, the sender repeats it, and the receiver's state lacks it. So its receipt no longer counts.
/// Invariant: a shard before version 23 stores no such clocks. See docs/design/repair.md.
/// </summary>
internal static class UndoneReceipts
{
    // It decides replicated state, so it cannot change.
    private const int MaxRanges = 8;

    /// <summary>The clock for a new receipt; 0 if no put-back can undo it. A refusal may have closed its message for good.</summary>
    public static ulong ClockFor(EntityTables tables, in ApplyContext context, Origin origin, CallReply reply) =>
        context.MachineVersion >= EntityRequests.KeptLettersVersion && reply.Kind == ReplyKind.Done && IsPlainMessage(origin)
            ? tables.Tick(context.Time)
            : 0;

    public static void NotePutBack(in EntityWrite write, PutBackRow row, PutBack back)
    {
        if (back.StateClock == 0)
        {
            return;
        }

        // The state knows only of the put-backs before its backup.
        ClockRange[] earlier = [.. row.UndoneReceipts.Where(range => range.To <= back.StateClock).TakeLast(MaxRanges - 1)];
        row.UndoneReceipts.Clear();
        row.UndoneReceipts.Add([.. earlier, new ClockRange { From = back.StateClock, To = write.Tables.Tick(write.Context.Time) }]);
    }

    /// <summary>Whether a sender that was put back repeats the message, and the entity's own put-back has undone its first time.</summary>
    public static bool IsUndone(EntityTables tables, ReadOnlySpan<byte> entity, Origin origin, Receipt receipt) =>
        receipt.HandledAt != 0 && (origin.FirstRun is not null || HeadStart.IsOfPutBack(origin.HeadStartMs))
        && PutBacksFeature.Find(tables, entity)?.UndoneReceipts.Any(range => range.From < receipt.HandledAt && receipt.HandledAt < range.To) == true;

    /// <summary>False also for the messages of an entity to itself since its put-back, whose receipts each further one renews.</summary>
    private static bool IsPlainMessage(Origin origin) => origin.Receipt.Span is [(byte)'m', ..] name
        && (name.IndexOf((byte)'#') is not (>= 0 and var mark)
            || (Utf8Parser.TryParse(name[(mark + 1)..], out uint closed, out _) && closed < PutBacksFeature.ReceiptsPerPutBack));
}
