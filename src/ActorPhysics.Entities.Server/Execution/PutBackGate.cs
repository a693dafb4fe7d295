using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>Decides which calls a put-back keeps from an entity's handlers. See docs/design/rewinds.md.</summary>
internal static class PutBackGate
{
    /// <summary>A frozen entity's receipts may be about to go, so this comes before them.</summary>
    public static bool MustWait(EntityTables tables, EntityCall call) =>
        Members.IsFrozen(tables, call.Key.Span) && call.Repair is not ({ Replaces: not null } or { IsDryRun: true });

    /// <summary>
    /// Whether the answer depends on the entity's not being of the sender's put-back. A deposed leader may only have
    /// missed that, so it must not answer from its own store.
    /// </summary>
    public static bool NeedsFreshState(EntityTables tables, EntityCall call) =>
        call.Queued is { PutBack: not 0 } queued && queued.PutBack != Members.PutBackOf(tables, call.Key.Span)
        && (queued.StaysInside || ReceiptTable.Find(tables, call.Key.Span, call.Origin.Receipt.Span) is not null);

    /// <summary>
    /// Whether the message must wait for the release of its sender. That comes before the receipts too: a repeat that
    /// is listed shows the operator whom the put-back lacks.
    /// </summary>
    public static bool IsOutside(EntityTables tables, EntityCall call) =>
        call.Queued is { StaysInside: true } queued && queued.PutBack != Members.PutBackOf(tables, call.Key.Span);

    /// <summary>What a message without a receipt gets in place of being handled; null if it may be handled.</summary>
    public static CallReply? FindReply(EntityTables tables, EntityCall call)
    {
        // The commit of an early answer finds out by itself whether its request is still pending.
        if (call.Queued is not { } queued || call.Settles is { HasEarlyAnswer: true })
        {
            return null;
        }

        Replacement? own = Members.Find(tables, call.Key.Span)?.Replacement;

        return own is not null && queued.PutBack != own.Id && queued.Fence != own.Id && queued.Since < own.UndoneBefore
            ? new CallReply { Kind = ReplyKind.Fenced, Fence = own.Id }
            : null;
    }
}
