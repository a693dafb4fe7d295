using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// Passes the success of an undone call on to its repeat, which a deadline or a cancellation would otherwise end in
/// doubt.
/// </summary>
internal static class FirstSuccesses
{
    /// <summary>A repeat whose key is in doubt may be another request.</summary>
    /// <param name="answer">To the call that had the id of the repeat.</param>
    public static bool TryGive(OwedItem repeat, OwedItem answer)
    {
        if (!IsSuccess(answer) || OwedQueues.IsOfEntities(repeat.Queue) || HeadStart.DoubtOf(repeat.HeadStartMs) != KeyDoubt.None)
        {
            return false;
        }

        repeat.LateSuccess ??= new Settlement { Answer = answer.Call.Message.Answer };
        return true;
    }

    /// <summary>For an undone call that ends after its repeat was queued.</summary>
    public static void GiveToPending(EntityTables tables, ByteString entity, OwedItem first, OwedItem answer)
    {
        if (!IsSuccess(answer) || !WorkUnderWay.IsOfHandler(first.Call.Message))
        {
            return;
        }

        IEnumerable<OwedItem> pending = OwedListing.ReadPendingOf(tables, entity).Take(UndoneMessages.MaxExamined);
        if (pending.FirstOrDefault(item => item.Id == first.Id && !item.IsUndone) is { } repeat && TryGive(repeat, answer))
        {
            tables.Lanes.Replace(OwedKeys.Lane(entity.Span, repeat), repeat);
        }
    }

    /// <summary>Whether a call that is to end must first wait for the head of its lane, which is its first time and may have an attempt.</summary>
    public static bool AwaitsHead(EntityTables tables, ReadOnlySpan<byte> lane, OwedItem follower) =>
        follower.FirstRun is not null && tables.Lanes.Find(lane)!.Head is { IsUndone: true, Ending: not Ending.None } head
        && head.Id == follower.Id && WorkUnderWay.IsOfHandler(head.Call.Message);

    private static bool IsSuccess(OwedItem answer) => answer is { AfterErasure: 0, Call.Message.Answer.HasBody: true };
}
