using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.Progress;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>Queues the messages and calls of entities, cancels calls, and turns the end of a call into its answer.</summary>
internal static class Sends
{
    public static void Add(EntityTables tables, in ApplyContext context, ByteString sender, EntityRow row, Send send, OutcomeIds ids)
    {
        if (send.HasCancel || send.Name.Length > 0)
        {
            Cancel(tables, context, sender.Span, send.HasCancel ? send.Cancel : send.Name);
        }

        if (send.HasCancel)
        {
            return;
        }

        if (send.Firing is { } firing && TimerRows.Find(tables, sender.Span, firing.Timer) is { } timer)
        {
            timer.Due = firing.Due;
            send.Cause = EffectIds.OfFiring(sender.Span, timer);
        }

        OwedItem item = UnrecordedItemOf(context, sender, send, ids);
        if (ids.StepRequests?.TryReturnStart(send, item) == true)
        {
            return;
        }

        ids.StepRequests?.Add(send, item);
        PutBacksFeature.NoteSend(tables, context, sender.Span, item);
        UntimedReceipts.NoteSend(tables, sender.Span, item);
        if (send.Questions.Count > 0)
        {
            Questions.AddAll(tables, context, sender, row, item, send.Questions, ids);
        }
        else
        {
            tables.Lanes.Add(context, sender.Span, item, send.HasEntity || send.IsUnordered ? row : null);
        }
    }

    public static OwedItem ItemOf(in ApplyContext context, ByteString sender, Send send, OutcomeIds ids)
    {
        OwedItem item = UnrecordedItemOf(context, sender, send, ids);
        ids.StepRequests?.Add(send, item);
        return item;
    }

    public static OwedItem ItemOf(
        in ApplyContext context, ByteString sender, Send send, ByteString id, ulong headStartMs, TimeRange? firstRun) => new()
        {
            Id = id,
            Queue = SendLabels.QueueOf(send),
            Call = new EntityCall { Key = send.HasEntity ? send.Entity : sender, Message = send.Message, AnswerToken = send.WantsAnswer ? 1u : 0u },
            Since = context.Time.UnixMilliseconds,
            Name = send.Name,
            Deadline = send.Deadline,
            IsUnordered = send.IsUnordered,
            LimitKey = send.LimitKey,
            OwnKey = send.OwnKey,
            HeadStartMs = headStartMs,
            FirstRun = firstRun,
            AfterErasure = send.AfterErasure,
            OutlastsErasure = send.OutlastsErasure,
            MayBeLost = send.MayBeLost,
            IsIdempotent = send.IsIdempotent,
            NeedsEntity = send.NeedsEntity,
        };

    public static void EndOverdueCalls(EntityTables tables, in ApplyContext context, int limit)
    {
        foreach (byte[] deadline in tables.Deadlines.TakeThrough(context.Time.UnixMilliseconds, limit))
        {
            End(tables, context, OwedKeys.ItemOfDeadline(deadline), Ending.Deadline);
        }
    }

    /// <summary>How a call ends that gets no further attempt.</summary>
    public static Settlement SettlementOf(OwedItem call, Ending ending, bool mayHaveHappened)
    {
        string reason = CauseOf(ending);
        reason += mayHaveHappened ? ", and an attempt may have been carried out." : " before any attempt.";
        if (call.Call.AnswerToken == 0)
        {
            SettlementKind kind = ending is Ending.Cancelled or Ending.Dropped
                ? SettlementKind.Done
                : SettlementKind.Dead;
            return new Settlement { Kind = kind, Attempts = call.Attempts, Reason = DeadLetters.Describe(call, reason) };
        }

        ServiceAnswer answer = mayHaveHappened ? new ServiceAnswer { Failure = reason } : new ServiceAnswer { Refusal = reason };
        answer.IsCancelled = ending == Ending.Cancelled;
        return new Settlement { Answer = answer };
    }

    /// <summary>The texts are replicated state, so they cannot change.</summary>
    public static string CauseOf(Ending ending) => ending switch
    {
        Ending.Cancelled => "The call was cancelled",
        Ending.Dropped => "An operator has dropped the call after a restore or put-back",
        _ => "The deadline of the call has passed",
    };

    /// <summary>Does what follows from the end of a message or call that has left its lane.</summary>
    /// <param name="isDropped">An operator has dropped it, so it was not delivered and must not be sent again.</param>
    public static void Conclude(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem item, Settlement end,
        bool isDropped = false)
    {
        item.AfterErasure = ErasedWork.MarkOf(tables, entity, item);
        if (item.AfterErasure != 0)
        {
            Tombstones.NoteRemoval(tables, context);
        }

        KeptLetters.NoteEnd(context, entity, item, end);
        HeldAnswers.ContinueAfter(tables, context, item);
        CallEndsFeature.Note(tables, context, entity, item);
        if (!isDropped)
        {
            KeptRepeatsFeature.NoteEnd(tables, context, entity, item, end);
        }

        if (Questions.IsQuestion(item))
        {
            Questions.Conclude(tables, context, entity, item, end);
        }
        else if (end.Kind == SettlementKind.Dead)
        {
            DeadLetters.AddInOrder(tables, context, entity, item, end);
        }
        else if (end.Answer is { } answer)
        {
            DeadLetters.NoteLostReply(tables, context, entity, item, end);
            Answer(tables, context, entity, item, MessageOf(item, answer));
        }
        else
        {
            StepsFeature.Forget(tables, entity, item);
            PeriodRecords.ContinueAfter(tables, context, entity, item);
        }

        UndoneMessages.NoteEnd(tables, entity, item);
    }

    /// <summary>What the entity gets that has made a call.</summary>
    public static Message MessageOf(OwedItem call, ServiceAnswer answer)
    {
        answer.Name = call.Name;
        return WithAnswer(call.Call.Message, call.Call.Message.Name, answer);
    }

    public static Message WithAnswer(Message request, string name, ServiceAnswer answer) =>
        new() { Name = name, Json = request.Json, Answer = answer, Context = request.Context, StepTag = request.StepTag };

    /// <summary>Queues the answer to a call or question for the entity that has made it.</summary>
    public static void Answer(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem item, Message answer)
    {
        OwedItem queued = AnswerItem(tables, context, entity, item, answer);
        queued.IsUnordered = StepsFeature.NoteEnd(tables, context, entity, item);
        QueueAnswer(tables, context, entity, item, queued);
    }

    public static void QueueAnswer(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem request, OwedItem answer)
    {
        if (request.IsUndone)
        {
            UndoneMessages.TakeAnswer(tables, context, entity, request, answer);
        }
        else
        {
            tables.Lanes.Add(context, entity, answer);
        }
    }

    public static OwedItem AnswerItem(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem item, Message answer) =>
        new()
        {
            Id = EffectIds.OfAnswer(item.Id),
            ClosedReceipts = item.ClosedAnswerReceipts,
            Queue = OwedQueues.Messages,
            Call = new EntityCall { Key = ByteString.CopyFrom(entity), Message = answer },
            Since = context.Time.UnixMilliseconds,
            HeadStartMs = ShardHeadStarts.Of(tables, item, context.Time),
            FirstRun = item.FirstRun,
            AfterErasure = ErasedWork.MarkOf(tables, entity, item),
            OutlastsErasure = item.OutlastsErasure,
            MayBeLost = item.MayBeLost,
            NeedsEntity = item.NeedsEntity,
        };

    private static OwedItem UnrecordedItemOf(in ApplyContext context, ByteString sender, Send send, OutcomeIds ids) =>
        ItemOf(context, sender, send, ids.Next(SendLabels.LabelOf(send), send.Cause),
            HeadStart.Combine(ids.HeadStartMs, send.HeadStartMs), ids.FirstRun);

    public static void Cancel(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, string name)
    {
        if (tables.Store.TryGet(OwedKeys.Name(entity, name), out ReadOnlyMemory<byte> item))
        {
            End(tables, context, item.Span, Ending.Cancelled);
        }
    }

    /// <summary>This cluster has not attempted a call behind the head of its lane. Of the head, only the leader knows that.</summary>
    public static void End(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> itemKey, Ending ending)
    {
        byte[] key = OwedKeys.LaneOfItem(itemKey);
        if (Questions.TryTimeOut(tables, context, key, itemKey))
        {
            return;
        }

        OwedItem? follower = tables.Find(itemKey, OwedItem.Parser);
        if (follower is not null && FirstSuccesses.AwaitsHead(tables, key, follower))
        {
            tables.Lanes.Release(key, follower);
            follower.Ending = ending;
            tables.Put(itemKey, follower);
            return;
        }

        if (follower is not null)
        {
            tables.Lanes.RemoveFollower(key, follower);
            bool mayHaveHappened = follower.IsInherited || RewindsFeature.MayRepeat(tables, follower, context.Time);
            Settlement end = LoggedAttempts.TakeBestEnd(follower, SettlementOf(follower, ending, mayHaveHappened));
            Conclude(tables, context, EntityKeys.EntityOf(key), follower, end);
            return;
        }

        LaneRow lane = tables.Lanes.Find(key)!;
        tables.Lanes.Release(key, lane.Head);
        lane.Head.Ending = ending;
        tables.Lanes.Retry(key, lane, time: 0);
        if (ending == Ending.Deadline)
        {
            StepsFeature.NoteEnd(tables, context, EntityKeys.EntityOf(key), lane.Head);
        }
    }
}
