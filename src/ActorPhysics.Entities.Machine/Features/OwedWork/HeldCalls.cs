using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// A call with a <see cref="KeyDoubt"/> gets no attempt until an operator forces it. It stays in its lane, so that it keeps its order, its name and
/// its deadline. Invariant: one dead letter without data stands for each held call that is not ending. See docs/design/scheduler.md.
/// </summary>
internal static class HeldCalls
{
    public static bool IsLetter(DeadRow dead) => dead is { IsInDoubt: true, Item.HeldAs.IsEmpty: false };

    /// <param name="call">It has its place in its lane, and is not stored yet.</param>
    public static void HoldIfInDoubt(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem call)
    {
        // A requeue knows no version, and may bring back a call whose deadline has passed while it was held.
        bool canHold = context.MachineVersion >= EntityRequests.LongCallsVersion || !call.HeldAs.IsEmpty;
        KeyDoubt doubt = HeadStart.DoubtOf(call.HeadStartMs);
        if (doubt == KeyDoubt.None || !canHold || OwedQueues.IsOfEntities(call.Queue))
        {
            return;
        }

        // A put-back can queue one id twice, and neither call's dead letter may replace that of the other.
        call.HeldAs = EffectIds.Derive(call.Id, $"held {call.Number}");
        var letter = new OwedItem
        {
            Id = call.HeldAs,
            HeldAs = call.HeldAs,
            Queue = call.Queue,
            Call = new EntityCall { Key = call.Call.Key, Message = new Message { Name = call.Call.Message.Name } },
            Since = call.Since,
            Number = call.Number,
            Position = call.Position,
            IsUnordered = call.IsUnordered,
        };
        var hold = new Settlement { Reason = DeadLetters.Describe(call, ReasonOf(doubt)), IsInDoubt = true };
        DeadLetters.Add(tables, entity, letter, hold, context.Time);
    }

    public static void RemoveLetter(EntityTables tables, ReadOnlySpan<byte> lane, OwedItem call)
    {
        if (!call.HeldAs.IsEmpty)
        {
            DeadLetters.Remove(tables, OwedKeys.Dead(call.HeldAs.Span, EntityKeys.EntityOf(lane)));
        }
    }

    /// <summary>Cancels the letter's call, or lets it go out with all that follows from its answer.</summary>
    public static void Decide(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem letter, DeadLetterAction action)
    {
        byte[] laneKey = OwedKeys.Lane(entity, letter);
        byte[] itemKey = OwedKeys.Item(laneKey, letter.Position);
        if (action == DeadLetterAction.Drop)
        {
            Sends.End(tables, context with { MachineVersion = EntityRequests.LongCallsVersion }, itemKey, Ending.Cancelled);
        }
        else if (tables.Find(itemKey, OwedItem.Parser) is { } follower)
        {
            Free(follower);
            tables.Put(itemKey, follower);
        }
        else
        {
            LaneRow lane = tables.Lanes.Find(laneKey)!;
            Free(lane.Head);
            tables.Lanes.Retry(laneKey, lane, time: 0);
        }
    }

    private static void Free(OwedItem call)
    {
        call.HeldAs = ByteString.Empty;
        call.HeadStartMs = HeadStart.WithoutDoubt(call.HeadStartMs);
    }

    // The texts are replicated state, so they cannot change.
    private static string ReasonOf(KeyDoubt doubt)
    {
        string origin = doubt == KeyDoubt.Order ? "one of several requests without IHasSubject" : "work from before the upgrade from 0.5.0";
        return $"Held: it repeats {origin}, and may have had another idempotency key. "
            + "Requeue it with --force to send it and what follows from it, or drop it to cancel it.";
    }
}
