using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Limits;

/// <summary>
/// Parks the calls to a limited destination until their gates give them places. See docs/design/call-limits.md.
/// Invariant: a lane drops its ticket only in <see cref="Leave"/>, and never while an attempt runs.
/// </summary>
internal static class Places
{
    /// <summary>Whether the settlement is an order for <see cref="Obey"/>, or the start of an attempt that has lost its place.</summary>
    public static bool Intercepts(LaneRow lane, Settlement settlement) => settlement.Kind is SettlementKind.Park or SettlementKind.AskGate
        || (settlement is { Kind: SettlementKind.Start, SeenState: LaneState.Admitted } && HasMovedOn(lane, settlement));

    /// <summary>Applies the leader's order to park a lane or to ask for its place, unless the lane has moved on meanwhile.</summary>
    public static void Obey(EntityTables tables, in ApplyContext context, LaneRow lane, Settlement order)
    {
        if (HasMovedOn(lane, order))
        {
            return;
        }

        if (order.Kind == SettlementKind.Park && lane.State is LaneState.Ready or LaneState.Waiting or LaneState.Admitted)
        {
            Leave(tables, context, lane);
            lane.Gate = order.Gate;
            lane.Head.IsAlwaysLogged |= order.IsUnattempted;
            tables.Lanes.Move(order.Lane.Span, lane, LaneState.Parked, lane.Head.Number);
        }
        else if (order is { Kind: SettlementKind.AskGate, Limit: > 0 } && lane.State == LaneState.Parked && lane.Ticket?.Limit != order.Limit)
        {
            Leave(tables, context, lane);
            lane.Ticket = new Ticket
            {
                Gate = lane.Gate,
                Lane = order.Lane,
                Number = tables.Tick(context.Time),
                Time = context.Time.UnixMilliseconds,
                Limit = order.Limit,
            };
            tables.Put(order.Lane.Span, lane);
            GateMessages.Send(tables, context, GateMessageKind.Ask, lane.Ticket);
        }
    }

    /// <summary>A place that nobody waits for goes back. A copy of its request may have arrived after its release.</summary>
    public static void Admit(EntityTables tables, in ApplyContext context, Ticket ticket)
    {
        if (LaneOf(tables, ticket) is not { } lane)
        {
            GateMessages.Send(tables, context, GateMessageKind.Release, ticket);
        }
        else if (lane.State == LaneState.Parked)
        {
            // Health measures a call's delay from this time, and the wait for a first place is none.
            lane.Head.SentAt = lane.Head.Attempts == 0 ? context.Time.UnixMilliseconds : lane.Head.SentAt;
            tables.Lanes.Move(ticket.Lane.Span, lane, LaneState.Admitted, tables.Tick(context.Time));
        }
    }

    /// <summary>Gives up the lane's place, or its request for one. The caller stores the lane.</summary>
    public static void Leave(EntityTables tables, in ApplyContext context, LaneRow lane)
    {
        if (lane.Ticket is { } ticket)
        {
            lane.Ticket = null;
            GateMessages.Send(tables, context, GateMessageKind.Release, ticket);
        }
    }

    public static TicketStatus StatusOf(EntityTables tables, Ticket ticket) =>
        LaneOf(tables, ticket) is { } lane ? new TicketStatus { IsKnown = true, HasPlace = lane.State != LaneState.Parked } : new TicketStatus();

    private static bool HasMovedOn(LaneRow lane, Settlement order) => lane.State != order.SeenState || lane.Rank != order.SeenRank;

    private static LaneRow? LaneOf(EntityTables tables, Ticket ticket) =>
        tables.Lanes.Find(ticket.Lane.Span) is { } lane && ticket.Equals(lane.Ticket) ? lane : null;
}
