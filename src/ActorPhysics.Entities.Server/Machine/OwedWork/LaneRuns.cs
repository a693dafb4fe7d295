using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>
/// Marks the messages of a lane that may travel with its head, so that a later leader knows since when they can have taken effect.
/// Invariant: no message behind the lane's run can have taken effect. See docs/design/delivery.md.
/// </summary>
internal static class LaneRuns
{
    /// <summary>Lets the run cover the lane's present messages, if it begins at this very entry.</summary>
    public static void Cover(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> key, LaneRow lane)
    {
        ulong first = lane.Run?.First ?? lane.Head.Position;
        ulong end = Math.Min(lane.End, first + EntityRequests.MaxRunLength);
        if (context.MachineVersion < EntityVersions.Release06 || lane.Head.Queue != OwedQueues.Messages || end == first + 1
            || !BeginsAt(lane, context.Coordinate) || !lane.Head.HeldAs.IsEmpty)
        {
            return;
        }

        // A long pause would leave the whole run in doubt.
        if (lane.Run is not null || !IsPaused(tables, context, EntityKeys.EntityOf(key)))
        {
            lane.Run ??= new LaneRun { First = first, SentAt = context.Time.UnixMilliseconds };
            lane.Run.End = end;
        }
    }

    /// <summary>Whether the head may have travelled behind an earlier one.</summary>
    public static bool IsUnderWay(LaneRow lane) => lane.Head.Position > lane.Run?.First;

    /// <summary>The time before which a message of the run has not taken effect.</summary>
    public static ulong SentAtOf(LaneRun run, OwedItem message) => message.SentAt == 0 ? run.SentAt : message.SentAt;

    /// <summary>From now on, no leader takes an attempt at a message of the run for its first.</summary>
    public static void Doubt(EntityTables tables, ReadOnlySpan<byte> key)
    {
        if (tables.Lanes.Find(key) is { Run: not null } lane)
        {
            lane.LeaderEpoch = 0;
            tables.Put(key, lane);
        }
    }

    private static bool BeginsAt(LaneRow lane, Coordinate entry) =>
        lane.Index == entry.Index.Value && lane.Group == entry.Group.Value && lane.LeaderEpoch == entry.LeaderEpoch.Value;

    private static bool IsPaused(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> sender) =>
        context.Effects?.IsPaused?.Invoke(OwedQueues.Messages) == true || SteeringFeature.IsPaused(tables, sender);
}
