using System.Globalization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Steps;

/// <summary>
/// After a restore or put-back, a step's delay may be overdue although another wait had ended in time. The delay then waits while that comes
/// about again. See docs/design/processes.md.
/// </summary>
internal static class RepeatedWaits
{
    private const ulong LongestChanceMs = 3_600_000;

    // Most conditions wait for a client, whose request nothing repeats.
    private const ulong ChanceOfConditionMs = 60_000;
    private const int MaxExamined = 256;

    /// <summary>An answer that is fetched anew counts as earlier than a delay that has yet to end the wait.</summary>
    public static ulong TimeOfAnswer(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem request, ulong time)
    {
        bool isFetchedAnew = context.MachineVersion >= EntityVersions.Release06 && !StepsFeature.IsAnswer(request)
            && time != request.Deadline && ShardHeadStarts.Of(tables, request, context.Time) > 0;
        return isFetchedAnew && TimerRows.Find(tables, entity, StepItems.DelayTimer) is { Due: > 0 } delay && !HadFired(tables, entity, delay)
            ? Math.Min(time, delay.Due - 1)
            : time;
    }

    /// <summary>A repeated message whose head start is greater was first sent before the delay fell due. Null if none can overtake it.</summary>
    public static ulong? HeadStartOfDelay(EntityTables tables, ReadOnlySpan<byte> entity, LogTime now) =>
        TimerRows.Find(tables, entity, StepItems.DelayTimer) is { } delay && !HadFired(tables, entity, delay)
            ? HeadStart.LengthOf(ShardHeadStarts.Of(tables, delay, now))
            : null;

    /// <summary>Whether a step's delay that has fired must wait. It decides no state.</summary>
    /// <param name="servingSince">When the leader began, or the paused queues last changed.</param>
    public static bool HoldsBack(
        EntityTables tables, ReadOnlySpan<byte> entity, TimerRow delay, LogTime servingSince, LogTime now, Func<string, bool> isPaused)
    {
        if (tables.Catalog is { RestoredClock: 0, HasPutBacks: false } || HadFired(tables, entity, delay))
        {
            return false;
        }

        // The end of a hold is like that of a pause, unless the time was set back since.
        servingSince = tables.Lanes.FreedAt <= now ? LogTime.Max(servingSince, tables.Lanes.FreedAt) : servingSince;

        // A timer that was put back has no time of its setting.
        bool isPutBack = delay.SetAt == 0;
        ulong setAt = isPutBack ? delay.Token >> StreamRequests.ClockCounterBits : delay.SetAt;
        ulong waitedMs = now.MillisecondsSince(LogTime.Max(servingSince, new LogTime(setAt)));
        bool isInterrupted = (isPutBack || setAt < servingSince.UnixMilliseconds) && waitedMs < LongestChanceMs;
        OwedItem[] requests = [.. OwedListing.ReadPendingOf(tables, ByteString.CopyFrom(entity)).Take(MaxExamined).Where(IsRepeated)];

        // A backlog of repeated requests may take longer than a short delay, so the first attempt is awaited.
        if (Array.Exists(requests, request => isPaused(request.Queue) || !request.HeldAs.IsEmpty || (isInterrupted && request.Attempts == 0)))
        {
            return true;
        }

        return isInterrupted && (requests is not [] || ShardHeadStarts.Of(tables, delay, now) > 0)
            && waitedMs < ChanceMsOf(tables.RowOf(entity).State);

        bool IsRepeated(OwedItem request) =>
            request is { Call: { AnswerToken: not 0, Message.StepTag: not 0 }, IsAnswered: false }
            && request.Since + ClockSkew.MaxMs >= delay.SetAt
            && ShardHeadStarts.Of(tables, request, now) > 0;
    }

    /// <summary>The delay's length, within the bound of the process's other waits; 0 if it has none.</summary>
    private static ulong ChanceMsOf(ByteString state)
    {
        ulong lengthMs = 0;
        ulong longestMs = 0;
        foreach (string[] wait in StepJson.WaitsOf(state.Span))
        {
            switch (wait)
            {
                case ["after", var text, ..] when TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out TimeSpan length):
                    lengthMs = (ulong)Math.Max(0, length.TotalMilliseconds);
                    break;
                case ["answer", _, _, not ['$', ..]]:
                    longestMs = LongestChanceMs;
                    break;
                case ["when", ..]:
                    longestMs = Math.Max(longestMs, ChanceOfConditionMs);
                    break;
            }
        }

        return Math.Min(lengthMs, longestMs);
    }

    /// <summary>Such a delay had won before the backup. The restored clock is no measure of that time, since repeated erasures raise it.</summary>
    private static bool HadFired(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow delay) =>
        delay.HeadStartMs == 0 && tables.Lanes.Find(OwedKeys.TimerLane(entity))?.Head is { } firing
        && firing.Call.Origin?.TimerToken == delay.Token && firing.Number <= tables.Catalog.RestoredClock;
}
