using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Machines;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade;

/// <summary>
/// Under version 1 of the machine, timers, messages and calls go into the group's outbox. Released logs hold such
/// commands, from release 0.3.0 and from the first moments of new shards.
/// </summary>
internal sealed class OutboxWorkFeature : Feature
{
    public override Table[] Tables =>
        [Table.BesideState(EntityTable.AwaitedAnswers, afterDeletion: Remains.RowsWithoutData, afterErasure: Remains.RowsWithoutData)];

    public static byte[] AwaitedAnswer(ByteString entity, ulong token) =>
        EntityKeys.Owned(EntityTable.AwaitedAnswers, entity.Span, SortableNumber.Bytes((long)token));

    /// <summary>Turns the first answer of another system into a message to the entity that asked.</summary>
    public static Verdict Answer(EntityTables tables, in ApplyContext context, ByteString key, EntityCall answer)
    {
        if (tables.Store.Delete(AwaitedAnswer(key, answer.AnswerToken)))
        {
            Emit(tables, context, key, new Send { Entity = key, Message = answer.Message });
        }

        return Verdict.Done;
    }

    public static IReadOnlyList<(SpaceKey Owner, EmittedEffect Effect)> TakeDueTimers(EntityTables tables, LogTime now)
    {
        List<(SpaceKey, EmittedEffect)> fired = [];
        foreach (byte[] due in tables.DueTimers.TakeThrough(now.UnixMilliseconds, TimersFeature.DuePerStep))
        {
            ReadOnlySpan<byte> entity = EntityKeys.EntityOf(due);
            TimerRow timer = TimerRows.FindDue(tables, due);
            TimerRows.MarkFired(tables, entity, timer);
            fired.Add((new SpaceKey([.. entity]), new EmittedEffect(OwedQueues.Messages, "", TimerRows.CallOf(entity, timer).ToByteArray())));
        }

        tables.Save();
        return fired;
    }

    public override void OnOutcome(in EntityWrite write, Outcome outcome, OutcomeIds? ids)
    {
        for (int i = 0; ids is null && i < outcome.Sends.Count; i++)
        {
            Emit(write.Tables, write.Context, write.Key, outcome.Sends[i]);
        }
    }

    private static void Emit(EntityTables tables, in ApplyContext context, ByteString sender, Send send)
    {
        var call = new EntityCall { Key = send.HasEntity ? send.Entity : sender, Message = send.Message };
        if (send.WantsAnswer)
        {
            call.AnswerToken = tables.Tick(context.Time);
            tables.Store.Put(AwaitedAnswer(sender, call.AnswerToken), []);
        }

        string pair = $"{sender.ToStringUtf8()} > {(send.HasEntity ? send.Entity.ToStringUtf8() : send.Destination)}";
        context.Emit(send.HasEntity ? OutboundEffect.EntityDestination : send.Destination, pair, call.ToByteArray());
    }
}
