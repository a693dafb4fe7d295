using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// After a restore or put-back, a step's delay may be overdue although another wait had ended in time. The delay then
/// waits while that comes about again. See docs/design/processes.md.
/// </summary>
internal static class RepeatedWaits
{
    /// <summary>An answer that is fetched anew counts as earlier than a delay that has yet to end the wait.</summary>
    public static ulong TimeOfAnswer(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem request, ulong time)
    {
        bool isFetchedAnew = context.MachineVersion >= EntityVersions.Release06 && !StepsFeature.IsAnswer(request)
            && time != request.Deadline && ShardHeadStarts.Of(tables, request, context.Time) > 0;
        return isFetchedAnew && TimerRows.Find(tables, entity, StepItems.DelayTimer) is { Due: > 0 } delay && !HadFired(tables, entity, delay)
            ? Math.Min(time, delay.Due - 1)
            : time;
    }

    /// <summary>
    /// Such a delay had won before the backup. The restored clock is no measure of that time, since repeated erasures
    /// raise it.
    /// </summary>
    private static bool HadFired(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow delay) =>
        delay.HeadStartMs == 0 && tables.Lanes.Find(OwedKeys.TimerLane(entity))?.Head is { } firing
        && firing.Call.Origin?.TimerToken == delay.Token && firing.Number <= tables.Catalog.RestoredClock;
}
