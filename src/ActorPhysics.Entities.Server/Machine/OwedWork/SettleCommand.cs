using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Machine.Progress;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>
/// Applies what the leader says of its attempts. No quota or lock holds this back, and a repeated command changes nothing that matters.
/// </summary>
internal static class SettleCommand
{
    public static void Apply(EntityTables tables, in ApplyContext context, Settlements settlements)
    {
        tables.NoteEpoch(context);
        if (settlements.AtMostOnce is { } queues && context.MachineVersion >= EntityVersions.Release06)
        {
            tables.ChangeCatalog().AtMostOnce = queues;
        }

        foreach (Settlement end in settlements.Rows)
        {
            ReadOnlySpan<byte> key = end.Lane.Span;
            if (end.DoubtsRun && key is [(byte)EntityTable.Lanes, ..])
            {
                LaneRuns.Doubt(tables, key);
            }

            if (key is [(byte)EntityTable.Lanes, ..] && tables.Lanes.Find(key) is { } lane && lane.Head.Number == end.Number)
            {
                Apply(tables, context, key, lane, end);
            }
        }

        tables.Save();
    }

    /// <summary>Settles the timers and messages that a commit has handled, if they are the heads of their lanes in this shard.</summary>
    public static void ApplyHandled(in EntityWrite write)
    {
        for (int i = 0; i < write.Commit.Outcomes.Count; i++)
        {
            Outcome outcome = write.Commit.Outcomes[i];
            if (outcome.Settles is not { HasEarlyAnswer: false } handled || write.Tables.Lanes.Find(handled.Lane.Span) is not { Head: var head } lane)
            {
                continue;
            }

            if (head.Number == handled.Number && head.Call.Key == write.Key && OwedQueues.IsOfEntities(head.Queue))
            {
                Settlement end = Questions.IsQuestion(head) ? Questions.SettlementOf(outcome.Reply) : new Settlement();
                Apply(write.Tables, write.Context, handled.Lane.Span, lane, end);
            }
        }
    }

    private static void Apply(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> key, LaneRow lane, Settlement end)
    {
        if (context.MachineVersion >= EntityVersions.Release06 && Places.Intercepts(lane, end))
        {
            Places.Obey(tables, context, lane, end);
            return;
        }

        if (context.MachineVersion >= EntityVersions.Release06 && !LoggedAttempts.Admit(tables, context, key, lane, end))
        {
            return;
        }

        Places.Leave(tables, context, lane);
        OwedItem item = lane.Head;
        end = LoggedAttempts.TakeBestEnd(item, end);
        CallEndsFeature.NoteRun(context, item, end);
        item.Attempts = Math.Max(item.Attempts, end.Attempts);
        item.SentAt = end.IsInDoubt ? 0 : Math.Max(item.SentAt, end.SentAt);

        // No message of a run takes effect before its head.
        lane.Run?.SentAt = Math.Max(lane.Run.SentAt, item.SentAt);
        if (end.Kind == SettlementKind.Retry)
        {
            if (end.Reason.Length > 0 && context.MachineVersion >= EntityVersions.Release05
                && ErasedWork.MarkOf(tables, EntityKeys.EntityOf(key), item) == 0)
            {
                item.LastFailure = end.Reason;
            }

            // A long wait then leaves only the head in doubt.
            lane.Run = end.IsUnattempted ? null : lane.Run;
            PutOff(tables, context, key, lane, end);
            return;
        }

        if (end.Kind == SettlementKind.Blocked)
        {
            // The reason names the dead timer. If that has gone, the leader looks again.
            bool waits = context.MachineVersion >= EntityVersions.Release06
                ? TimerRows.IsDead(tables, EntityKeys.EntityOf(key), end.Reason)
                : TimerRows.HasDead(tables, EntityKeys.EntityOf(key));
            tables.Lanes.Retry(key, lane, waits ? EntityRequests.MaxTime : 0);
            return;
        }

        item.LastFailure = "";
        tables.Lanes.RemoveHead(context, key, lane);
        if (end.Kind == SettlementKind.Done || end.IsInDoubt)
        {
            LetterOrder.NotePassed(tables, context, EntityKeys.EntityOf(key), item);
        }

        if (item.Call.Origin is null)
        {
            Sends.Conclude(tables, context, EntityKeys.EntityOf(key), item, end);
        }
        else
        {
            TimerFirings.Conclude(tables, context, EntityKeys.EntityOf(key), item, end);
        }
    }

    /// <summary>Has a lane wait for its next attempt, or for the release of a rewind.</summary>
    private static void PutOff(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> key, LaneRow lane, Settlement retry)
    {
        lane.Fence = retry.Fence == 0 ? lane.Fence : retry.Fence;
        lane.Leaves = retry.Leaves == 0 ? lane.Leaves : retry.Leaves;
        if (retry.Holds)
        {
            lane.Run = null;
            tables.Lanes.Move(key, lane, LaneState.Held, lane.Head.Number);
            return;
        }

        if (lane.State == LaneState.Held)
        {
            // The wait may have outlasted the receiver's receipts, and is no delay that the health should report.
            lane.Head.SentAt = context.Time.UnixMilliseconds;
        }

        tables.Lanes.Retry(key, lane, retry.RetryAt);
    }
}
