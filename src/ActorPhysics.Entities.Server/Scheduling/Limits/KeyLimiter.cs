using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Scheduling.Limits;

/// <summary>
/// Parks the due calls of a destination with a limit for each key, and has the first of each key ask for places. It takes no slots, so one key's
/// backlog is soon out of the others' way. See docs/design/call-limits.md.
/// </summary>
internal sealed class KeyLimiter(QueueScheduler queue, string name, int limit)
{
    // Of orders that are not applied yet. Requests for places have more room, so that they pass a backlog that is being parked.
    private const int MaxParking = 256;
    private const int MaxAsking = 2 * MaxParking;
    private const int GatesPerPlan = 128;

    private readonly ParkedReader _parked = new(name);

    /// <summary>Makes the lanes due again that a leader with a limit has left behind.</summary>
    public static void ReleaseAll(QueueScheduler queue, ShardView view)
    {
        while (queue.OpenOrders < MaxParking && (queue.Peek(view, LaneState.Admitted) ?? queue.Peek(view, LaneState.Parked)) is { } attempt)
        {
            queue.Order(attempt, AttemptResult.Postponed() with { GoesOnAtOnce = true });
        }
    }

    /// <summary>Returns when to be called again if nothing happens before.</summary>
    /// <param name="isPaused">A shard that begins no call leaves its places to the others.</param>
    public MonotonicTime Plan(ShardView view, bool isPaused)
    {
        while (isPaused && queue.OpenOrders < MaxAsking && queue.Peek(view, LaneState.Admitted) is { } admitted)
        {
            queue.Order(admitted, Park(view, admitted));
        }

        MonotonicTime wake = isPaused ? MonotonicTime.Never : AskGates(view);
        while (queue.OpenOrders < MaxParking)
        {
            if (queue.PeekInTurn(view) is not { } due)
            {
                return MonotonicTime.Min(wake, queue.NextRetry(view));
            }

            queue.Order(due, (isPaused ? null : queue.ShortcutOf(view, due)) ?? Park(view, due));
        }

        return wake;
    }

    /// <summary>Parks a lane again whose place was granted under a higher limit; null for any other.</summary>
    public AttemptResult? Recheck(ShardView view, Attempt attempt) => attempt.Row.Ticket?.Limit > limit ? Park(view, attempt) : null;

    private static AttemptResult OrderFor(Attempt attempt, SettlementKind kind)
    {
        AttemptResult order = AttemptResult.Postponed(kind);
        order.Settlement.SeenState = attempt.Row.State;
        order.Settlement.SeenRank = attempt.Row.Rank;
        return order;
    }

    private AttemptResult Park(ShardView view, Attempt attempt)
    {
        OwedItem call = attempt.Item;
        string? key = call.LimitKey.Length > 0 ? call.LimitKey : view.Tenants.TenantIn(call.Call.Message.Context.ToValues());
        AttemptResult order = OrderFor(attempt, SettlementKind.Park);
        order.Settlement.Gate = GateMessages.GateOf(name, key ?? "");
        order.Settlement.IsUnattempted = attempt.IsUnattemptedHere;
        return order;
    }

    private MonotonicTime AskGates(ShardView view)
    {
        for (int gates = 0; gates < GatesPerPlan; gates++)
        {
            if (queue.OpenOrders >= MaxAsking || _parked.ReadNext(view.Tables) is not { } lanes)
            {
                return MonotonicTime.Never;
            }

            lanes.ForEach(lane => Ask(view, UnsafeByteOperations.UnsafeWrap(lane)));
        }

        return view.Now + TimeSpan.FromMilliseconds(1);
    }

    private void Ask(ShardView view, ByteString lane)
    {
        LaneRow row = view.Tables.Lanes.Find(lane.Span)!;
        if (row.Ticket?.Limit != limit && queue.AttemptUnlessClaimed(view, lane, row) is { } attempt)
        {
            AttemptResult order = OrderFor(attempt, SettlementKind.AskGate);
            order.Settlement.Limit = limit;
            queue.Order(attempt, order);
        }
    }
}
