using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// Timers as an export has them. Each keeps its cause, so one that fires a second time gives its calls the same idempotency keys, as after a restore.
/// Its token is a hash of its entity, by which a copy for another entity gets keys of its own.
/// </summary>
internal static class ExportedTimers
{
    public static IEnumerable<TimerRow> Read(EntityTables tables, ByteString entity, string from = "")
    {
        ulong lastVoid = TimerCancellations.LastVoidToken(tables, entity.Span);
        byte[] prefix = EntityKeys.Owned(EntityTable.Timers, entity.Span, []);
        for (StoreCursor row = tables.Store.Scan([.. prefix, .. Encoding.UTF8.GetBytes(from)], EntityKeys.After(prefix)); row.MoveNext();)
        {
            TimerRow timer = TimerRow.Parser.ParseFrom(row.Value);
            if (timer.Token > lastVoid)
            {
                yield return ToExported(entity.Span, timer);
            }
        }
    }

    public static TimerPage ReadPage(EntityTables tables, ByteString entity, string from)
    {
        var page = new TimerPage { IsIncomplete = ArrivingTimers.Exist(tables, entity.Span) };
        int bytes = 0;
        foreach (TimerRow timer in Read(tables, entity, from).Take(EntityRequests.MaxPageRows).TakeWhile(_ => bytes < EntityQueries.PageBytes))
        {
            page.Timers.Add(timer);
            bytes += timer.CalculateSize();
        }

        return page;
    }

    public static void PutBack(EntityTables tables, ReadOnlySpan<byte> entity, IEnumerable<TimerRow> timers, LogTime now)
    {
        foreach (TimerRow timer in timers)
        {
            timer.Cause = EffectIds.Adopt(timer.Cause, timer.Token, entity);
            timer.HeadStartMs = now.MillisecondsSince(new LogTime(timer.Due));
            TimerRows.Replace(tables, entity, timer, now);
        }
    }

    private static TimerRow ToExported(ReadOnlySpan<byte> entity, TimerRow timer) => new()
    {
        Name = timer.Name,
        Message = timer.Message,
        Due = timer.Due,
        PeriodMs = timer.PeriodMs,
        Schedule = timer.Schedule,
        FirstDue = timer.FirstDue,
        Cause = EffectIds.CauseOf(entity, timer),
        Token = EffectIds.OwnerOf(entity),
    };
}
