using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade;

/// <summary>Moves what an earlier version of the machine left in the group's outbox into the store. Ids and order stay as they are.</summary>
internal static class OutboxAdoption
{
    public static void Adopt(EntityTables tables, in ApplyContext context, OutboxState outbox)
    {
        foreach (OwedEffect owed in outbox.Pending.Values)
        {
            if (ItemOf(tables, owed.Effect) is { } item)
            {
                tables.Lanes.Add(context, OwnerOf(owed.Effect, item), item);
            }
        }

        foreach (DeadEffect dead in outbox.Dead.Values)
        {
            if (ItemOf(tables, dead.Effect) is not { } item)
            {
                continue;
            }

            item.Attempts = dead.Attempts;
            var end = new Settlement { Kind = SettlementKind.Dead, Reason = dead.Reason, IsInDoubt = item.Queue == OwedQueues.Messages };
            if (item.Call.Origin is null)
            {
                DeadLetters.Add(tables, OwnerOf(dead.Effect, item), item, end, dead.GivenUpAt);
            }
            else
            {
                TimerFirings.Conclude(tables, context, item.Call.Key.Span, item, end);
            }
        }

        tables.Save();
    }

    private static ReadOnlySpan<byte> OwnerOf(OutboundEffect effect, OwedItem item) => effect.Owner is { } owner ? owner.Bytes : item.Call.Key.Span;

    /// <summary>Null for a call whose answer is on its way to the entity already.</summary>
    private static OwedItem? ItemOf(EntityTables tables, OutboundEffect effect)
    {
        EntityCall call = EntityCall.Parser.ParseFrom(effect.Payload.Span);
        if (call.AnswerToken != 0 && !tables.Store.Delete(OutboxWorkFeature.AwaitedAnswer(call.Key, call.AnswerToken)))
        {
            return null;
        }

        return new OwedItem
        {
            Id = EffectIds.Encode(effect.Id),
            Queue = OwedQueues.Of(effect),
            Call = call,
            Since = call.NotBefore != 0 ? call.NotBefore : effect.EmittedAt.UnixMilliseconds,
            SentAt = effect.EmittedAt.UnixMilliseconds,
            IsInherited = true,
        };
    }
}
