using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.PutBacks;

/// <summary>
/// The messages and timed-out questions that an entity in a backup has sent to others, and whose states may lack them. A put-back sends them again
/// under their ids, so only a receiver with <see cref="UndoneReceipts"/> handles them. See docs/design/repair.md.
/// </summary>
internal static class ExportedMessages
{
    /// <summary>Call after the awaited requests are read. Returns the messages that the line cannot repeat.</summary>
    /// <param name="nowMs">A receiver may have forgotten a message that is a day older.</param>
    public static EntityCall[] ReadAll(EntityTables tables, ByteString entity, ExportedHeadStarts headStarts, PutBack contents, ulong nowMs)
    {
        // The receivers of an erased entity are only named.
        bool isDeleted = tables.Rows.ReadHead(entity.Span).Version == 0;
        List<EntityCall> missing = [];
        int bytes = contents.Awaited.Sum(static work => work.CalculateSize());
        foreach (OwedItem item in OwedListing.ReadPendingOf(tables, entity).Where(item => IsToOther(tables, entity, item, isDeleted)))
        {
            AwaitedWork work = ExportedRequests.ToExported(entity, item);
            work.Send.HeadStartMs = headStarts.Of(tables, item);
            bytes += work.CalculateSize();
            bool fits = bytes <= ExportedRequests.MaxBytes && contents.Sent.Count < EntityRequests.MaxPageRows;
            if (fits && item.HeldAs.IsEmpty && item.Since + ReceiptRules.KeyLifetimeMs > nowMs && ErasedWork.MarkOf(tables, entity.Span, item) == 0)
            {
                contents.Sent.Add(work);
            }
            else
            {
                missing.Add(new EntityCall { Key = item.Call.Key, Message = new Message { Name = item.Call.Message.Name } });
            }
        }

        return [.. missing];
    }

    /// <summary>The deleted entities whose keys have the prefix, and which have messages or calls under way.</summary>
    public static IEnumerable<ByteString> FindDeletedSenders(EntityTables tables, ByteString prefix)
    {
        byte[] from = [(byte)EntityTable.Lanes, .. prefix.Span];
        byte[] end = KeyBounds.After(from);
        while (tables.Store.Scan(from, end) is var lane && lane.MoveNext())
        {
            ByteString sender = ByteString.CopyFrom(EntityKeys.EntityOf(lane.Key));
            from = KeyBounds.After(EntityKeys.Owned(EntityTable.Lanes, sender.Span, []));
            if (tables.Rows.ReadHead(sender.Span).Version == 0)
            {
                yield return sender;
            }
        }
    }

    public static void PutBack(in EntityWrite write, IList<AwaitedWork> sent, bool mustHold)
    {
        // An import that runs again finds those of its first run.
        IEnumerable<OwedItem> pending = mustHold && sent.Count > 0 && write.Context.MachineVersion >= EntityVersions.Release06
            ? OwedListing.ReadPendingOf(write.Tables, write.Key).Take(UndoneMessages.MaxExamined)
            : [];
        HashSet<ByteString> held = [.. pending.Where(static item => !item.HeldAs.IsEmpty).Select(static item => item.Id)];

        // An entity that a restore has erased has kept the very messages of that backup.
        bool isRevived = sent.Count > 0 && write.Commit.ExpectedVersion == 0 && Tombstones.Find(write.Tables, write.Entity) is { IsRepeated: true };
        foreach (AwaitedWork work in isRevived ? [] : sent)
        {
            // A copy under another id has sent nothing.
            OwedItem item = ExportedRequests.ItemOf(write, work);
            if (item.Id == work.Id && work.HasDeadReason)
            {
                ExportedLetters.PutBack(write, item, work.DeadReason);
            }
            else if (item.Id == work.Id && !held.Contains(item.Id))
            {
                item.IsAnswered = work.Send.WantsAnswer;
                HeldCalls.RaiseDoubt(item, mustHold ? KeyDoubt.Order : KeyDoubt.None);
                write.Tables.Lanes.Add(write.Context, write.Entity, item);
            }
        }
    }

    /// <summary>A child's end counts too, since the child may be gone when its parent asks again.</summary>
    private static bool IsToOther(EntityTables tables, ByteString entity, OwedItem item, bool isDeleted) =>
        item is { IsUndone: false, UnsentSince: 0 }
        && (ErasedWork.MarkOf(tables, entity.Span, item) == 0 ? item is { Call.AnswerToken: 0 } or { IsAnswered: true } : isDeleted)
        && (UnsentMessages.IsToOther(entity.Span, item) || (item.Call.Message?.Name == StepItems.EndedMessage && item.Call.Key != entity));
}
