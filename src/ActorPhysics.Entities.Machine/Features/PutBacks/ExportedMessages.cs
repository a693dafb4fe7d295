using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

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
        List<EntityCall> missing = [];
        int bytes = contents.Awaited.Sum(static work => work.CalculateSize());
        foreach (OwedItem item in OwedListing.ReadPendingOf(tables, entity).Where(item => IsToOther(tables, entity, item)))
        {
            AwaitedWork work = ExportedRequests.ToExported(entity, item);
            work.Send.HeadStartMs = headStarts.Of(tables, item);
            bytes += work.CalculateSize();
            bool fits = bytes <= ExportedRequests.MaxBytes && contents.Sent.Count < EntityRequests.MaxPageRows;
            if (fits && item.HeldAs.IsEmpty && item.Since + Receipts.KeyLifetimeMs > nowMs)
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

    public static void PutBack(in EntityWrite write, IList<AwaitedWork> sent)
    {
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
            else if (item.Id == work.Id)
            {
                item.IsAnswered = work.Send.WantsAnswer;

                // In another cluster, a receiver has no receipt for a message that its state has had.
                HeldCalls.RaiseDoubt(item, write.Commit.ExpectedVersion == 0 ? KeyDoubt.Order : KeyDoubt.None);
                write.Tables.Lanes.Add(write.Context, write.Entity, item);
            }
        }
    }

    private static bool IsToOther(EntityTables tables, ByteString entity, OwedItem item) =>
        item is { IsUndone: false, UnsentSince: 0 } and ({ Call.AnswerToken: 0 } or { IsAnswered: true })
        && UnsentMessages.IsToOther(entity.Span, item) && ErasedWork.MarkOf(tables, entity.Span, item) == 0;
}
