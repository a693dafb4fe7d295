using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Timers;

/// <summary>
/// Cancels all timers of an entity. If they are too many for one step, a note makes them void at once, and a job removes their rows.
/// </summary>
internal static class TimerCancellations
{
    // These decide replicated state, so they cannot change.
    private const int RowsPerStep = 256;
    private const int BytesPerStep = 1024 * 1024;

    /// <param name="erases">Whether the timers' dead letters go too.</param>
    public static void Begin(EntityTables tables, ReadOnlySpan<byte> entity, bool erases)
    {
        TimerCancellation? earlier = Find(tables, entity);
        if (earlier is not null)
        {
            tables.Store.Delete(KeyOf(entity));
        }

        Continue(tables, entity, new TimerCancellation
        {
            ThroughToken = tables.Clock,
            ErasedThroughToken = erases ? tables.Clock : earlier?.ErasedThroughToken ?? 0,
            NextKey = ByteString.CopyFrom(PrefixOfTimers(entity)),
        });
    }

    public static void Step(EntityTables tables)
    {
        if (tables.TimerCancellations.TakeFirst() is ({ } key, { } value))
        {
            Continue(tables, EntityKeys.EntityOf(key), TimerCancellation.Parser.ParseFrom(value));
        }
    }

    /// <summary>The entity's timers up to this token are void; 0 if none is.</summary>
    public static ulong LastVoidToken(EntityTables tables, ReadOnlySpan<byte> entity) => Find(tables, entity)?.ThroughToken ?? 0;

    public static bool IsVoid(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow timer) => timer.Token <= LastVoidToken(tables, entity);

    public static bool IsErased(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow timer) =>
        timer.Token <= Find(tables, entity)?.ErasedThroughToken;

    private static void Continue(EntityTables tables, ReadOnlySpan<byte> entity, TimerCancellation job)
    {
        List<TimerRow> page = [];
        StoreCursor row = tables.Store.Scan(job.NextKey.Span, KeyBounds.After(PrefixOfTimers(entity)));
        for (int bytes = 0; row.MoveNext(); bytes += row.Value.Length)
        {
            if (page.Count == RowsPerStep || bytes >= BytesPerStep)
            {
                job.NextKey = ByteString.CopyFrom(row.Key);
                tables.TimerCancellations.Add(KeyOf(entity), EntityRequests.Encode(job));
                break;
            }

            page.Add(TimerRow.Parser.ParseFrom(row.Value));
        }

        foreach (TimerRow timer in page.Where(timer => timer.Token <= job.ThroughToken))
        {
            TimerRows.Remove(tables, entity, timer.Name);
            if (timer.Token <= job.ErasedThroughToken)
            {
                TimerRows.RemoveDeadLetter(tables, entity, timer);
            }
        }
    }

    private static TimerCancellation? Find(EntityTables tables, ReadOnlySpan<byte> entity) =>
        tables.TimerCancellations.IsEmpty ? null : tables.Find(KeyOf(entity), TimerCancellation.Parser);

    /// <summary>All notes are due at once, so the entity alone finds its own.</summary>
    private static byte[] KeyOf(ReadOnlySpan<byte> entity) => EntityKeys.Timed(EntityTable.TimerCancellations, time: 0, entity);

    private static byte[] PrefixOfTimers(ReadOnlySpan<byte> entity) => EntityKeys.Owned(EntityTable.Timers, entity, name: []);
}
