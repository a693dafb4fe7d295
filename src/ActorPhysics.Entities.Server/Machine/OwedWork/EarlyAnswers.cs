using System.IO.Hashing;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>
/// Answers that a handler gets before they are logged, so that its commit also ends the request. Invariant: such a commit takes effect only if a
/// settlement just before it would have made this very answer the entity's next one. See docs/design/delivery.md.
/// </summary>
internal static class EarlyAnswers
{
    public static ulong HashOf(Message answer) => XxHash64.HashToUInt64(EntityRequests.Encode(answer));

    /// <summary>It has the receipt that the queued answer would have, so the handler's work gets the same ids.</summary>
    public static EntityCall CallOf(ByteString lane, OwedItem request, ServiceAnswer answer, ulong now)
    {
        Message message = Questions.IsQuestion(request) ? Questions.MessageOf(request, answer.Clone()) : Sends.MessageOf(request, answer.Clone());
        return new EntityCall
        {
            Key = ByteString.CopyFrom(EntityKeys.EntityOf(lane.Span)),
            Message = message,
            Origin = new Origin { Receipt = EffectIds.ReceiptOf(new OwedItem { Id = EffectIds.OfAnswer(request.Id) }), SentAt = now },
            Queued = new Queued { Number = request.Number },
            Settles = new LaneItem { Lane = lane, Number = request.Number, EarlyAnswer = HashOf(message) },
        };
    }

    /// <summary>The lane whose head is the request, or its answer if the leader has logged that meanwhile. Null if it may not be handled.</summary>
    /// <param name="time">A delay that is due by then comes first.</param>
    public static Head? Find(EntityTables tables, ByteString entity, LaneItem request, ByteString receipt, ulong time)
    {
        byte[] own = OwedKeys.MessageLane(entity.Span, entity.Span);
        Head? found = tables.Lanes.Find(own) switch
        {
            null => FindRequest(tables, entity, request),
            { } queued when EffectIds.ReceiptOf(queued.Head) == receipt && HashOf(queued.Head.Call.Message) == request.EarlyAnswer =>
                new Head(UnsafeByteOperations.UnsafeWrap(own), queued),
            _ => null,
        };
        if (found?.Lane.Head is not { } item || ErasedWork.MarkOf(tables, entity.Span, item) != 0 || SteeringFeature.IsPaused(tables, entity.Span))
        {
            return null;
        }

        return IsFirstWait(tables, entity, item.Call.Message.StepTag, time) ? found : null;
    }

    /// <summary>False if the commit begins with an early answer that may not be handled.</summary>
    /// <param name="head">Null if it has no such answer.</param>
    public static bool TryAdmit(in EntityWrite write, out Head? head)
    {
        head = null;
        if (write.Commit.Outcomes is not [{ Settles.HasEarlyAnswer: true } first, ..] || write.Context.IsDecided)
        {
            return true;
        }

        head = Find(write.Tables, write.Key, first.Settles, first.Origin.Receipt, write.Context.Time.UnixMilliseconds);

        // The handler of a logged answer learns that it must not create its deleted entity again.
        return head is not null && (write.Row.Version != 0 || !head.Lane.Head.NeedsEntity);
    }

    private static Head? FindRequest(EntityTables tables, ByteString entity, LaneItem request)
    {
        if (!EntityKeys.EntityOf(request.Lane.Span).SequenceEqual(entity.Span) || tables.Lanes.Find(request.Lane.Span) is not { Ticket: null } lane)
        {
            return null;
        }

        return lane.Head.Number == request.Number && AwaitsPlainAnswer(lane.Head) && !RenewsReceipts(tables, entity)
            ? new Head(request.Lane, lane)
            : null;
    }

    private static bool AwaitsPlainAnswer(OwedItem request) =>
        request is { Ending: Ending.None, Running: null, IsAnswered: false, Gather: 0, ClosedAnswerReceipts: 0 }
        && request.Call is { AnswerToken: not 0, Message.Name: not StepItems.StartMessage };

    private static bool RenewsReceipts(EntityTables tables, ByteString entity)
    {
        var answer = new OwedItem { Queue = OwedQueues.Messages, Call = new EntityCall { Key = entity } };
        PutBacksFeature.RenewReceipt(tables, entity.Span, answer);
        return answer.ClosedReceipts != 0;
    }

    private static bool IsFirstWait(EntityTables tables, ByteString entity, ulong tag, ulong time)
    {
        if (tag == 0)
        {
            return true;
        }

        WaitEnds ends = StepsFeature.Read(tables, entity);
        return !ends.HasCheckSetAt && !(ends.HasDelayDue && ends.DelayDue <= time) && (ends.Answers.Count == 0 || ends.Answers[0].Tag == tag);
    }

    internal sealed record Head(ByteString Key, LaneRow Lane)
    {
        /// <summary>It comes before the outcomes, which may use the request's name again.</summary>
        public void Remove(in EntityWrite write)
        {
            StepsFeature.Forget(write.Tables, write.Entity, Lane.Head);
            OwedItem item = Lane.Head;
            write.Tables.Lanes.RemoveHead(write.Context, Key.Span, Lane);
            LetterOrder.NotePassed(write.Tables, write.Context, write.Entity, item);
            if (item.Call.AnswerToken != 0 && write.Tables.Queues.Find(OwedQueues.Messages) is { Dead: > 0 })
            {
                // The answer has not been in the entity's own lane, but it overtakes that lane's letters all the same.
                var call = new EntityCall { Key = write.Key, Message = item.Call.Message };
                var answer = new OwedItem { Queue = OwedQueues.Messages, Call = call, Number = write.Tables.Clock + 1 };
                LetterOrder.NotePassed(write.Tables, write.Context, write.Entity, answer);
            }
        }
    }
}
