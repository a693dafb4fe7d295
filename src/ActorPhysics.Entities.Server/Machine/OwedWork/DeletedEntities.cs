using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>
/// Marks the work that comes back to an entity which exists, so that it cannot create that entity again after a
/// deletion. The work of an entity that has never had a state may give it its first one. See docs/design/scheduler.md.
/// </summary>
internal static class DeletedEntities
{
    // It decides replicated state, so it cannot change.
    private const int MaxMarkedAtDeletion = 128;

    /// <summary>Call before the outcome's sends are queued. An erasure has rules of its own for what it sends.</summary>
    public static void Mark(in EntityWrite write, Outcome outcome)
    {
        if (write.Context.MachineVersion < EntityVersions.Release07 || outcome.Erases)
        {
            return;
        }

        if (outcome.Deleted)
        {
            MarkPending(write.Tables, write.Key);
        }

        // Of a transaction's outcomes, only the last one has the state.
        if (outcome.Deleted || write.Row.Version != 0 || (outcome.Sends.Count > 0 && GetsStateLater(write.Commit, outcome)))
        {
            MarkSends(outcome, write.Key);
        }
    }

    public static void MarkSends(Outcome outcome, ByteString sender)
    {
        for (int i = 0; i < outcome.Sends.Count; i++)
        {
            Send send = outcome.Sends[i];
            send.NeedsEntity |= send.WantsAnswer || send.Entity == sender;
            for (int place = 0; place < send.Questions.Count; place++)
            {
                send.Questions[place].NeedsEntity = true;
            }
        }
    }

    /// <summary>Whether the item itself, and not only its answer, must find its receiver.</summary>
    public static bool IsNeededBy(ReadOnlySpan<byte> sender, OwedItem item) =>
        item.NeedsEntity && (item.Call.AnswerToken == 0 || sender.SequenceEqual(item.Call.Key.Span));

    /// <summary>Only an entity that exists has timers. A kept letter may begin its erased entity anew, so that it can refund.</summary>
    public static bool IsNeededByRequeued(OwedItem letter) => letter.Queue == OwedQueues.Timers
        ? letter.Call.Origin is null
        : letter.NeedsEntity && !KeptLetters.IsOne(letter);

    private static bool GetsStateLater(Commit commit, Outcome outcome) =>
        commit.Outcomes.SkipWhile(each => !ReferenceEquals(each, outcome)).Any(static later => later.HasState);

    /// <summary>Work lacks the mark if it was sent before the entity had a state, or under an earlier version.</summary>
    private static void MarkPending(EntityTables tables, ByteString entity)
    {
        foreach (OwedItem item in OwedListing.ReadPendingOf(tables, entity).Take(MaxMarkedAtDeletion).ToArray())
        {
            bool isOwnMessage = item.Queue == OwedQueues.Messages && item.Call.Key == entity;
            if (!item.NeedsEntity && (item.Call.AnswerToken != 0 || isOwnMessage))
            {
                item.NeedsEntity = true;
                tables.Lanes.Replace(OwedKeys.Lane(entity.Span, item), item);
            }
        }
    }
}
