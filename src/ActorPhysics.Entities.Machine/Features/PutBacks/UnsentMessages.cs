using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// The pending messages that a put-back has undone the sending of. A receiver that has been put back too does not get them, since neither state
/// knows of them. Invariant: a shard before version 24 marks none. See docs/design/repair.md.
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

    /// <summary>A state of an unknown time counts as having sent them all.</summary>
    public static void NoteRepair(in EntityWrite write, Outcome outcome)
    {
        if (!outcome.HasStateClock || write.Context.MachineVersion < EntityRequests.KeptRepeatsVersion)
        {
            return;
        }

        ulong asOf = outcome.StateClock == 0 ? 0 : outcome.ImportedAsOf;
        HashSet<ByteString> ofLine = outcome.PutBack is { } back ? [.. back.Awaited.Concat(back.Sent).Select(static work => work.Id)] : [];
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
        end.IsUnsent && question.Gather == 0 && machineVersion >= EntityRequests.KeptRepeatsVersion;
}
