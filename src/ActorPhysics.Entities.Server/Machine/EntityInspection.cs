using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Server.Machine.Events;
using ActorPhysics.Entities.Server.Machine.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine;

/// <summary>Reads one entity's state, timers, pending work and latest events. Each list is bounded, and only events have payloads.</summary>
internal static class EntityInspection
{
    private const int MaxTimers = 50;
    private const int MaxPending = 50;
    private const int MaxEvents = 20;

    /// <param name="eventsBefore">An event's number; 0 for the newest events.</param>
    public static EntityDetails Read(EntityTables tables, ByteString entity, long eventsBefore)
    {
        List<TimerRow> timers = TimerRows.ReadAll(tables, entity.Span, MaxTimers + 1);
        IEnumerable<OwedItem> owed = OwedListing.ReadPendingOf(tables, entity).Take(MaxPending + 1);
        PendingWork[] pending = [.. owed.Select(item => DescribePending(tables, item))];
        HistoryPage events = EventRows.ReadBackwards(tables, entity.Span, eventsBefore, MaxEvents);
        return new EntityDetails
        {
            Row = EntityQueries.WithoutCallers(tables.RowOf(entity.Span), key: []),
            Timers = { timers.Take(MaxTimers).Select(WithoutPayload) },
            HasMoreTimers = timers.Count > MaxTimers,
            Pending = { pending.Take(MaxPending) },
            HasMorePending = pending.Length > MaxPending,
            Events = { events.Events.Select(WithoutContext) },
            HasOlderEvents = events.HasMore,
            IsPaused = SteeringFeature.IsPaused(tables, entity.Span),
        }.WithLinks(tables, entity);
    }

    public static PendingWork Describe(OwedItem item) => new()
    {
        Queue = item.Queue,
        Receiver = OwedQueues.IsOfEntities(item.Queue) ? item.Call.Key : ByteString.Empty,
        Request = item.Call.Message?.Name ?? "",
        Since = item.Since,
        Attempts = item.Attempts,
        LastFailure = item.LastFailure,
    };

    private static PendingWork DescribePending(EntityTables tables, OwedItem item)
    {
        PendingWork work = Describe(item);
        work.WaitsForLimit = tables.Queues.Find(item.Queue)?.Parked > 0
            && tables.Lanes.Find(OwedKeys.Lane(item.Call.Key.Span, item))?.State == LaneState.Parked;
        return work;
    }

    private static TimerRow WithoutPayload(TimerRow timer) => new(timer) { Message = new Message { Name = timer.Message.Name } };

    private static EventRow WithoutContext(EventRow row) => new(row) { Event = new Message { Name = row.Event.Name, Json = row.Event.Json } };
}
