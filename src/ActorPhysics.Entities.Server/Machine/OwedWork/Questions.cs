using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>
/// Messages whose sender waits for the reply. Invariant: each gets one answer. A time-out ends only the wait, and the message stays in its lane, so
/// that whatever its sender does about the time-out arrives after it. See docs/design/scheduler.md.
/// </summary>
internal static class Questions
{
    public static bool IsQuestion(OwedItem item) => item is { Queue: OwedQueues.Messages, Call.AnswerToken: not 0 };

    public static Settlement SettlementOf(CallReply reply) =>
        new() { Answer = AnswerOf(reply), IsRefusedByErased = KeptLetters.IsRefusalOfErased(reply) };

    /// <summary>It decides replicated state, so its text cannot change.</summary>
    public static ServiceAnswer AnswerOf(CallReply reply) => reply switch
    {
        { Kind: ReplyKind.Refused } => new ServiceAnswer { Refusal = reply.Reason },
        { IsErased: true } => new ServiceAnswer { Failure = "The request took effect, and its reply has been erased." },
        _ => new ServiceAnswer { Body = reply.Json },
    };

    /// <summary>The id of the message that brings the answer to a pending call or question, alone or among others.</summary>
    public static ByteString AnswerIdOf(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem request) =>
        (request.Gather == 0 ? null : tables.Find(GatherKeyOf(entity, request.Gather), GatherRow.Parser)?.Item.Id) ?? EffectIds.OfAnswer(request.Id);

    /// <summary>What the sender of a single question gets.</summary>
    public static Message MessageOf(OwedItem question, ServiceAnswer answer)
    {
        answer.Entity = AskedBy(question);
        return Sends.WithAnswer(question.Call.Message, AnswerNames.AnswerName(question.Call.Message.Name), answer);
    }

    /// <param name="answers">Is queued once it has all answers.</param>
    public static void AddAll(
        EntityTables tables, in ApplyContext context, ByteString sender, EntityRow row, OwedItem answers, IList<Send> questions, OutcomeIds ids)
    {
        ulong gather = tables.Tick(context.Time);
        var waiting = new GatherRow { Item = answers, Missing = (uint)questions.Count };
        if (context.MachineVersion >= EntityVersions.Release06)
        {
            waiting.Doubts = 0;
        }

        tables.Put(GatherKeyOf(sender.Span, gather), waiting);
        bool supersedes = PutBacksFeature.Find(tables, sender.Span) is { KeepsUndoneMessages: true };
        for (int place = 0; place < questions.Count; place++)
        {
            OwedItem item = Sends.ItemOf(context, sender, questions[place], ids);
            item.Call.Message.Context = answers.Call.Message.Context;
            item.AfterErasure = answers.AfterErasure;
            item.Gather = gather;
            item.GatherPlace = (uint)place;
            UntimedReceipts.NoteSend(tables, sender.Span, item);
            if (supersedes)
            {
                UndoneMessages.Supersede(tables, sender.Span, item);
            }

            tables.Lanes.Add(context, sender.Span, item, row);
        }
    }

    /// <summary>Answers the item at an address if it is a question, whose deadline has just been taken from its table.</summary>
    public static bool TryTimeOut(EntityTables tables, in ApplyContext context, byte[] laneKey, ReadOnlySpan<byte> itemKey)
    {
        OwedItem? follower = tables.Find(itemKey, OwedItem.Parser);
        LaneRow? lane = follower is null ? tables.Lanes.Find(laneKey) : null;
        if ((follower ?? lane?.Head) is not { } item || !IsQuestion(item))
        {
            return false;
        }

        item.IsAnswered = true;
        item.Deadline = 0;
        tables.Put(lane is null ? itemKey : laneKey, (IMessage?)lane ?? item);
        var timedOut = new ServiceAnswer { Failure = "No reply came in time. The request is still delivered.", IsTimedOut = true };
        Answer(tables, context, EntityKeys.EntityOf(laneKey), item, timedOut);
        return true;
    }

    /// <summary>A question that is given up becomes a dead letter only if its sender can no longer be told.</summary>
    public static void Conclude(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem item, Settlement end)
    {
        // The reply to a child's start tells only a parent that was put back anything. A large fan-out would fill its lane with them.
        if (item.Call.Message.Name == StepItems.StartMessage && end.Answer is { HasBody: true }
            && Members.PutBackOf(tables, entity) == 0 && PutBacksFeature.TokenOf(tables, entity) == 0)
        {
            return;
        }

        if (UnsentMessages.NeedsNoAnswer(item, end, context.MachineVersion))
        {
            return;
        }

        if (!item.IsAnswered)
        {
            bool isCertain = end is { Kind: SettlementKind.Dead, IsInDoubt: false };
            ServiceAnswer failure = isCertain ? new ServiceAnswer { Refusal = end.Reason } : new ServiceAnswer { Failure = end.Reason };
            Answer(tables, context, entity, item, end.Answer ?? failure);
        }
        else if (end.Kind == SettlementKind.Dead)
        {
            item.Call.AnswerToken = 0;
            item.NeedsEntity &= entity.SequenceEqual(item.Call.Key.Span);
            DeadLetters.AddInOrder(tables, context, entity, item, end);
        }
        else if (end.Answer is { } reply && item is { AfterErasure: 0 } or { OutlastsErasure: true }
            && context.MachineVersion >= EntityVersions.Release06)
        {
            reply.Entity = AskedBy(item);
            Message request = item.Call.Message;
            OwedItem late = Sends.AnswerItem(tables, context, entity, item,
                Sends.WithAnswer(request, AnswerNames.LateAnswerName(request.Name), reply));
            late.Id = EffectIds.OfLateAnswer(item.Id);
            Sends.QueueAnswer(tables, context, entity, item, late);
        }
    }

    public static byte[] GatherKeyOf(ReadOnlySpan<byte> entity, ulong gather) =>
        EntityKeys.Owned(EntityTable.Gathers, entity, SortableNumber.Bytes((long)gather));

    private static string AskedBy(OwedItem question)
    {
        ReadOnlySpan<byte> key = question.Call.Key.Span;
        return Encoding.UTF8.GetString(key[(EntityRequests.TypeOf(key).Length + 1)..]);
    }

    private static void Answer(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem question, ServiceAnswer answer)
    {
        if (question.Gather == 0)
        {
            Sends.Answer(tables, context, entity, question, MessageOf(question, answer));
        }
        else
        {
            answer.Entity = AskedBy(question);
            AddPart(tables, context, entity, question, new Message { Json = question.Call.Message.Json, Answer = answer });
        }
    }

    private static void AddPart(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem question, Message part)
    {
        byte[] key = GatherKeyOf(entity, question.Gather);
        GatherRow gather = tables.Find(key, GatherRow.Parser)!;
        if (gather.ReplyBytes + part.Answer.Body.Length > EntityRequests.MaxValueBytes)
        {
            part.Answer.Failure = $"The request took effect, but all replies together have more than {EntityRequests.MaxValueBytes} bytes.";
        }

        ulong headStart = ShardHeadStarts.Of(tables, question, context.Time);
        if (gather.HasDoubts && HeadStart.DoubtOf(headStart) is not KeyDoubt.None and var doubt)
        {
            gather.Doubts = HeadStart.Combine(gather.Doubts, HeadStart.InDoubt(doubt, HeadStart.LengthOf(headStart)));
        }

        gather.Item.OutlastsErasure |= question.OutlastsErasure;
        gather.Item.MayBeLost |= question.MayBeLost;
        gather.Item.NeedsEntity |= question.NeedsEntity;
        gather.ReplyBytes += part.Answer.Body.Length;
        tables.Put([.. key, .. SortableNumber.Bytes(question.GatherPlace)], part);
        if (--gather.Missing > 0)
        {
            tables.Put(key, gather);
            return;
        }

        OwedItem answers = gather.Item;
        for (StoreCursor row = tables.Store.Scan([.. key, 0], KeyBounds.After(key)); row.MoveNext();)
        {
            answers.Call.Message.Parts.Add(Message.Parser.ParseFrom(row.Value));
        }

        tables.Store.DeleteRange(key, KeyBounds.After(key));
        answers.Since = context.Time.UnixMilliseconds;
        answers.HeadStartMs = HeadStart.Combine(headStart, gather.Doubts);
        answers.AfterErasure = ErasedWork.MarkOf(tables, entity, question);
        Sends.QueueAnswer(tables, context, entity, question, answers);
    }
}
