using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.PutBacks;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Timers;

/// <summary>
/// Timers as an export has them. Each keeps its cause, so one that fires a second time gives its calls the same idempotency keys, as after a restore.
/// Its token is a hash of its entity, by which a copy for another entity gets keys of its own.
/// </summary>
internal static class ExportedTimers
{
    /// <param name="headStarts">Null to leave them out.</param>
    public static IEnumerable<TimerRow> Read(EntityTables tables, ByteString entity, ExportedHeadStarts? headStarts, string from = "")
    {
        ulong lastVoid = TimerCancellations.LastVoidToken(tables, entity.Span);
        byte[] prefix = EntityKeys.Owned(EntityTable.Timers, entity.Span, []);
        for (StoreCursor row = tables.Store.Scan([.. prefix, .. Encoding.UTF8.GetBytes(from)], KeyBounds.After(prefix)); row.MoveNext();)
        {
            TimerRow timer = TimerRow.Parser.ParseFrom(row.Value);
            if (timer.Token > lastVoid)
            {
                yield return ToExported(tables, entity.Span, timer, headStarts?.Of(tables, timer) ?? 0);
            }
        }
    }

    public static TimerPage ReadPage(EntityTables tables, ByteString entity, string from)
    {
        var page = new TimerPage { IsIncomplete = ArrivingTimers.Exist(tables, entity.Span) };
        int bytes = 0;
        IEnumerable<TimerRow> timers = Read(tables, entity, headStarts: null, from);
        foreach (TimerRow timer in timers.Take(EntityRequests.MaxPageRows).TakeWhile(_ => bytes < EntityQueries.PageBytes))
        {
            page.Timers.Add(timer);
            bytes += timer.CalculateSize();
        }

        return page;
    }

    public static void PutBack(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, IEnumerable<TimerRow> timers)
    {
        foreach (TimerRow timer in timers)
        {
            timer.Cause = EffectIds.Adopt(timer.Cause, timer.Token, entity);
            ulong overdueMs = context.Time.MillisecondsSince(new LogTime(timer.Due));
            timer.HeadStartMs = ExportedHeadStarts.PutBack(tables, context, timer.HeadStartMs, overdueMs);
            timer.FirstRun = FirstRuns.OfPutBack(context, timer.FirstRun, timer.HeadStartMs);
            TimerRows.Replace(tables, entity, timer, context.Time);
            if (context.MachineVersion >= EntityVersions.Release06 && tables.Queues.Find(OwedQueues.Timers) is { Dead: > 0 })
            {
                // The firing that was given up comes again.
                DeadLetters.Remove(tables, OwedKeys.Dead(EffectIds.OfFiring(entity, timer).Span, entity));
            }
        }
    }

    private static TimerRow ToExported(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow timer, ulong headStart) => new()
    {
        Name = timer.Name,
        Message = timer.Message,
        Due = timer.Due,
        PeriodMs = timer.PeriodMs,
        Schedule = timer.Schedule,
        FirstDue = timer.FirstDue,
        Cause = EffectIds.CauseOf(entity, timer),
        Token = EffectIds.OwnerOf(entity),
        HeadStartMs = headStart,
        FirstRun = timer.FirstRun,
        Skipped = SkippedPeriods.Before(tables, entity, timer),
    };
}
