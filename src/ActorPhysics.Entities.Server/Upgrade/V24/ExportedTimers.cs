using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// Timers as an export has them. Each keeps its cause, so one that fires a second time gives its calls the same
/// idempotency keys, as after a restore. Its token is a hash of its entity, by which a copy for another entity gets
/// keys of its own.
/// </summary>
internal static class ExportedTimers
{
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
}
