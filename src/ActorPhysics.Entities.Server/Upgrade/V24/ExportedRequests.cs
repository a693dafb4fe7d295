using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// The calls and questions whose answers an entity in a backup has yet to handle. A put-back makes them again under their ids, as a restore does,
/// so their receivers repeat the first answer. See docs/design/rewinds.md.
/// </summary>
internal static class ExportedRequests
{
    // It decides replicated state, so it cannot change.
    private const int MaxExamined = 4 * EntityRequests.MaxPageRows;

    public static void PutBack(in EntityWrite write, PutBackRow row, PutBack back)
    {
        IList<AwaitedWork> awaited = back.Awaited;
        HashSet<ByteString> coming = awaited.Count == 0 ? [] : ReadComingAnswers(write.Tables, write.Key, write.Context.MachineVersion);
        List<AwaitedWork> answered = [];
        foreach (AwaitedWork work in awaited)
        {
            OwedItem item = ItemOf(write, work);
            bool isComing = !coming.Add(AnswerIdOf(item));
            if (row.KeepsUndoneMessages && !isComing && work is { IsCancelled: false, Send.Name.Length: > 0 })
            {
                // It replaces the call that has taken its name since, which nothing could cancel otherwise.
                Sends.Cancel(write.Tables, write.Context, write.Entity, item.Name);
            }

            if (row.KeepsUndoneMessages)
            {
                UndoneMessages.Supersede(write.Tables, write.Entity, item);
            }

            if (isComing)
            {
                answered.AddRange(back.ForgetsSince == 0 ? [] : [work, .. work.Parts]);
                continue;
            }

            if (StepsFeature.IsAnswer(item))
            {
                // It arrived before the backup, and so perhaps before a delay that is overdue by now.
                StepsFeature.NoteEnd(write.Tables, write.Context with { Time = new LogTime(work.Since) }, write.Entity, item);
            }

            if (work.IsCancelled)
            {
                item.Number = write.Tables.Tick(write.Context.Time);
                Settlement end = LoggedAttempts.TakeBestEnd(item, Sends.SettlementOf(item, Ending.Cancelled, mayHaveHappened: true));
                Sends.Conclude(write.Tables, write.Context, write.Entity, item, end);
            }
            else if (work.Parts.Count > 0)
            {
                ExportedGathers.PutBack(write, item, work.Parts);
            }
            else
            {
                write.Tables.Lanes.Add(write.Context, write.Entity, item);
            }
        }

        AskAgain(write, answered);
    }

    public static ByteString AnswerIdOf(OwedItem item) => item.Call.AnswerToken == 0 ? item.Id : EffectIds.OfAnswer(item.Id);

    public static ByteString AnswerIdOf(AwaitedWork work, ByteString entity)
    {
        ByteString id = EffectIds.Adopt(work.Id, work.Owner, entity.Span);
        return work.Send.WantsAnswer ? EffectIds.OfAnswer(id) : id;
    }

    public static OwedItem ItemOf(in EntityWrite write, AwaitedWork work)
    {
        bool isToItself = work.Send.HasEntity && EffectIds.OwnerOf(work.Send.Entity.Span) == work.Owner;
        Send send = isToItself ? new Send(work.Send) { Entity = write.Key } : work.Send;
        ulong ageMs = Math.Max(1, write.Context.Time.MillisecondsSince(new LogTime(work.Since)));
        ulong headStartMs = ExportedHeadStarts.PutBack(write.Tables, write.Context, send.HeadStartMs, ageMs);
        TimeRange? firstRun = FirstRuns.OfPutBack(write.Context, work.FirstRun, headStartMs);
        OwedItem item = Sends.ItemOf(write.Context, write.Key, send, EffectIds.Adopt(work.Id, work.Owner, write.Entity), headStartMs, firstRun);

        // By these times, a receiver that may have forgotten the request says so, and does not carry it out again.
        if (!isToItself && item.Id == work.Id)
        {
            item.Since = work.Since;
            item.ClosedReceipts = work.ClosedReceipts;
            item.SentAt = Math.Min(work.FirstRun?.From ?? work.Since, work.Since);
            if (UnsentMessages.IsToOther(write.Entity, item) && PutBacksFeature.Find(write.Tables, write.Entity) is { IsFromElsewhere: true })
            {
                HeldCalls.RaiseDoubt(item, KeyDoubt.Order);
            }
        }

        return item;
    }

    /// <summary>The answers to these questions are on their way, but the import may undo what the asked entities have done for them.</summary>
    private static void AskAgain(in EntityWrite write, List<AwaitedWork> requests)
    {
        IEnumerable<OwedItem> pending = OwedListing.ReadPendingOf(write.Tables, write.Key).Take(requests.Count == 0 ? 0 : MaxExamined);
        HashSet<ByteString> repeats = [.. pending.Where(static item => item.FirstRun is not null).Select(static item => item.Id)];
        foreach (AwaitedWork work in requests)
        {
            OwedItem question = ItemOf(write, work);
            if (Questions.IsQuestion(question) && UnsentMessages.IsToOther(write.Entity, question) && !repeats.Contains(question.Id))
            {
                question.IsUndone = true;
                question.Deadline = 0;
                write.Tables.Lanes.Add(write.Context, write.Entity, question);
            }
        }
    }

    /// <summary>The work of an entity that a restore has erased has waited for this put-back, and counts again.</summary>
    private static HashSet<ByteString> ReadComingAnswers(EntityTables tables, ByteString entity, int machineVersion)
    {
        bool isRevived = machineVersion >= EntityVersions.Release06 && Tombstones.Find(tables, entity.Span) is { IsRepeated: true };
        IEnumerable<OwedItem> pending = OwedListing.ReadPendingOf(tables, entity).Take(MaxExamined);
        return [.. pending.Where(item => IsAwaited(tables, entity, item, isRevived)).Select(AnswerIdOf)];
    }

    /// <summary>A message that has been handled stays in its lane until its settlement.</summary>
    private static bool IsAwaited(EntityTables tables, ByteString entity, OwedItem item, bool isRevived = false)
    {
        bool comesBack = item.Call.AnswerToken != 0
            ? !item.IsAnswered
            : item.Queue == OwedQueues.Messages && item.Call.Key == entity
                && ReceiptTable.Find(tables, entity.Span, EffectIds.ReceiptOf(item).Span) is not { Reply.Kind: ReplyKind.Done };
        return comesBack && !item.IsUndone && ErasedWork.MarkOf(tables, entity.Span, item) <= (isRevived ? ErasedAnswers.Answered : 0);
    }
}
