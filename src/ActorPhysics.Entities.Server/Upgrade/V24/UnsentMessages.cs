using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// The pending messages that a put-back has undone the sending of. A receiver that has been put back too does not get them, since neither state
/// knows of them. Invariant: a shard before version 24 marks none. See docs/design/rewinds.md.
/// </summary>
internal static class UnsentMessages
{
    /// <summary>Whether it is a message or question of a handler or step to another entity.</summary>
    public static bool IsToOther(ReadOnlySpan<byte> sender, OwedItem item) =>
        item is { Queue: OwedQueues.Messages, Call.Message.Name: not ['$', ..] } && !sender.SequenceEqual(item.Call.Key.Span);

    /// <summary>Whether it was first queued after the time. False if it is held or requeued, since an operator decides about those.</summary>
    public static bool IsYounger(OwedItem item, ulong time) =>
        item is { HeldAs.IsEmpty: true, IsInherited: false } && item.ClosedReceipts % PutBacksFeature.ReceiptsPerPutBack == 0
        && Math.Min(item.Since, item.FirstRun?.From ?? item.Since) > time;

    /// <summary>Whether the item may be a half of a transfer. What another system has done is none, since no import undoes that.</summary>
    public static bool IsAmongEntities(OwedItem item) => item is { Queue: OwedQueues.Messages, Call.Message.Answer: null or { Entity.Length: > 0 } };

    /// <summary>Whether the letter was last queued in a time that a put-back of its entity has undone.</summary>
    public static bool IsUndoneLetter(EntityTables tables, ReadOnlySpan<byte> entity, DeadRow dead) =>
        dead.Item is { HeldAs.IsEmpty: true, Call.Message.Name: not ['$', ..] } && IsAmongEntities(dead.Item)
        && PutBacksFeature.Find(tables, entity) is { } row && UndoneReceipts.Lacks(row.UndoneSends, dead.Item.Number);

    /// <summary>Call before an outcome queues anything. A state of an unknown time counts as having sent all.</summary>
    public static void NoteRepair(in EntityWrite write, Outcome outcome)
    {
        bool isEqualLine = outcome is { IsRewrite: true, ImportedAsOf: not 0 };
        if (!(outcome.HasStateClock || isEqualLine) || write.Context.MachineVersion < EntityVersions.Release06)
        {
            return;
        }

        ulong asOf = outcome.StateClock != 0 || isEqualLine ? outcome.ImportedAsOf : 0;
        ulong from = asOf == 0 ? 0 : ((asOf + 1) << StreamRequests.ClockCounterBits) - 1;
        PutBackRow row = PutBacksFeature.Find(write.Tables, write.Entity) ?? new PutBackRow();
        UndoneReceipts.Append(row.UndoneSends, new ClockRange { From = from, To = write.Tables.Tick(write.Context.Time) });
        PutBacksFeature.Save(write.Tables, write.Entity, row);

        IEnumerable<AwaitedWork> work = outcome.PutBack is { } back ? back.Awaited.Concat(back.Sent) : [];
        HashSet<ByteString> ofLine = [.. work.SelectMany(static each => each.Parts.Append(each)).Select(static each => each.Id)];
        OwedItem[] pending = [.. OwedListing.ReadPendingOf(write.Tables, write.Key)];
        foreach (OwedItem item in pending)
        {
            bool isUnsent = IsToOther(write.Entity, item) && IsYounger(item, asOf) && !ofLine.Contains(item.Id)
                && ErasedWork.MarkOf(write.Tables, write.Entity, item) == 0;
            if (item.UnsentSince != (isUnsent ? asOf : 0))
            {
                item.UnsentSince = isUnsent ? asOf : 0;
                write.Tables.Lanes.Replace(OwedKeys.Lane(write.Entity, item), item);
            }
        }
    }

    /// <summary>Whether a question ends without an answer. One among several gets a failure, so that the others' answers still come.</summary>
    public static bool NeedsNoAnswer(OwedItem question, Settlement end, int machineVersion) =>
        end.IsUnsent && question.Gather == 0 && machineVersion >= EntityVersions.Release06;
}
