using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>
/// The dead letters that keep their data although their entity is erased, because they may stand for a payment. Invariant: each counts as pending
/// work of an erased entity, so no scrub calls the cluster clean. See docs/design/erasure.md.
/// </summary>
internal static class KeptLetters
{
    /// <summary>In the field for the failure of a refusal.</summary>
    public const uint RefusedByErased = 3;

    /// <summary>Follows the verdict of a command that closes a message.</summary>
    public const byte ClosedByErased = 1;

    public const string Notice = " Its entity is erased, and it keeps its data until you requeue or drop it.";

    public static bool IsOne(OwedItem letter) => letter is { OutlastsErasure: true, AfterErasure: not 0 };

    /// <summary>A later erasure of the receiver may have removed the reason from its receipt.</summary>
    public static bool IsRefusalOfErased(CallReply reply) =>
        reply is { Kind: ReplyKind.Refused } and ({ Failure: RefusedByErased } or { IsErased: true });

    /// <summary>Whether the receipt of a message that was just closed is such a refusal. The last attempt may have had no reply.</summary>
    public static bool IsClosedByErased(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> receiver, Origin message) =>
        context.MachineVersion >= EntityVersions.Release06
        && ReceiptTable.Find(tables, receiver, message.Receipt.Span) is { } closed && IsRefusalOfErased(closed.Reply);

    /// <summary>Call before a message becomes a dead letter or gets its answer. Only another entity's refusal counts.</summary>
    public static void NoteEnd(in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem item, Settlement end)
    {
        KeepByDefault(item, context.MachineVersion);
        item.OutlastsErasure |= end.IsRefusedByErased && context.MachineVersion >= EntityVersions.Release06
            && !entity.SequenceEqual(item.Call.Key.Span);
    }

    /// <summary>
    /// Has a message or call keep its data unless its type says otherwise, also one that an earlier release has sent. Of
    /// the runtime's own messages, only a child's result has data.
    /// </summary>
    public static void KeepByDefault(OwedItem item, int machineVersion) =>
        item.OutlastsErasure |= machineVersion >= EntityVersions.Release07
            && item is { MayBeLost: false, Call.Message.Name: not ['$', ..] or StepItems.EndedMessage }
            && (item.Queue == OwedQueues.Messages || OwedQueues.IsDestination(item.Queue));

    /// <summary>Call when an operator requeues or drops the letter.</summary>
    public static void NoteRemoval(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem letter)
    {
        if (letter.OutlastsErasure && ErasedWork.MarkOf(tables, entity, letter) != 0)
        {
            Tombstones.NoteRemoval(tables, context.Time, storesTime: true);
        }
    }

    /// <summary>An entity gets its own letter as new work, since a marked one could change no state.</summary>
    public static uint MarkOfRequeued(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem letter)
    {
        if (!letter.OutlastsErasure)
        {
            return 0;
        }

        bool isOwn = letter.Queue == OwedQueues.Messages && entity.SequenceEqual(letter.Call.Key.Span);
        return isOwn ? 0 : ErasedWork.MarkOf(tables, entity, letter);
    }
}
