using System.Globalization;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Steps;

/// <summary>
/// A step's delay that competes with an answer is a time-out. A rewind keeps that answer away, so the time-out begins
/// again once nothing waits for a release. See docs/design/rewinds.md.
/// </summary>
internal static class StepTimeouts
{
    private const ulong LongestMs = 3_600_000;
    private const ulong ShortestWhileHeldMs = 2000;
    private const int MaxExamined = 256;

    /// <summary>Whether the timer's due time counts for nothing, because it is going to begin again.</summary>
    public static bool IsRewound(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow delay) =>
        (delay.IsRewound || RewindsFeature.IsFromBackup(tables, delay.Token))
            && FindLengthMs(tables, entity) is not null;

    /// <summary>The settlement that sets a delay again which has fired; null if it may end its step's wait.</summary>
    /// <param name="isRestoreHeld">Whether a destination of the leader waits for the release of a restore.</param>
    public static Settlement? FindRestart(
        EntityTables tables, ReadOnlySpan<byte> entity, TimerRow delay, bool isRestoreHeld, LogTime now)
    {
        if (tables.Catalog is { RewoundClock: 0, HasMembers: false }
            || FindLengthMs(tables, entity) is not { } lengthMs)
        {
            return null;
        }

        // A backlog of released calls may take longer than a short time-out, so the first attempt is awaited too.
        bool isHeld = isRestoreHeld || Members.FindOpen(tables, entity) is not null
            || (delay.IsRewound && OwedListing.ReadPendingOf(tables, ByteString.CopyFrom(entity)).Take(MaxExamined)
                .Any(AwaitsAttempt));
        return isHeld || IsRewound(tables, entity, delay)
            ? new Settlement
            {
                Kind = SettlementKind.Early,
                NextDue = now.UnixMilliseconds + Math.Clamp(lengthMs, isHeld ? ShortestWhileHeldMs : 1, LongestMs),
                Holds = isHeld,
            }
            : null;

        bool AwaitsAttempt(OwedItem request) =>
            request is { Attempts: 0, Call: { AnswerToken: not 0, Message.StepTag: not 0 } }
            && OwedQueues.IsDestination(request.Queue) && RewindsFeature.MayRepeat(tables, request, now);
    }

    /// <summary>Null unless the step waits for an answer or for children too.</summary>
    private static ulong? FindLengthMs(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        string[][] waits = StepJson.WaitsOf(tables.RowOf(entity).State.Span);
        return Array.Exists(waits, static wait => wait is ["answer", _, _, not ['$', ..]])
            && Array.Find(waits, static wait => wait is ["after", _, ..]) is { } delay
            && TimeSpan.TryParse(delay[1], CultureInfo.InvariantCulture, out TimeSpan length)
                ? (ulong)Math.Max(0, length.TotalMilliseconds)
                : null;
    }
}
