using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.PutBacks;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Backups;

/// <summary>Judges the timers and requests of an export's line before a shard takes them. See docs/design/repair.md.</summary>
internal static class ImportedWork
{
    public static bool IsOfUpgradedShard(PutBack line) =>
        line.Timers.Any(timer => ExportedHeadStarts.IsOfUpgradedShard(timer.HeadStartMs))
        || line.Awaited.Any(work => ExportedHeadStarts.IsOfUpgradedShard(work.Send.HeadStartMs));

    /// <summary>Call for a line with timers or work under way. Any other has no mark.</summary>
    public static bool IsOfLegacyShard(PutBack line) =>
        !IsOfUpgradedShard(line) && !line.Sent.Any(work => ExportedHeadStarts.IsOfUpgradedShard(work.Send.HeadStartMs));

    /// <summary>Whether all answers that the line waits for are yet to come. A faulty build may have ignored one, and changed no state.</summary>
    public static bool IsStillAwaited(PutBack line, ByteString entity, EntityDetails present) =>
        line.Awaited.Select(work => ExportedRequests.AnswerIdOf(work, entity)).ToHashSet()
            .IsSubsetOf(present.Pending.Select(static work => work.ComingAnswer));

    /// <summary>
    /// For an entity that exists. If it has lived here since a backup from before the upgrade, its timers that fell due after that have had the
    /// present ids. One that was put back before may have come from another cluster.
    /// </summary>
    /// <param name="asOf">The time of the backup; 0 if it is unknown.</param>
    public static PutBack WithOwnUpgrade(PutBack line, ulong asOf, RestoreHistory history)
    {
        if (history is not { WasPutBack: false, Upgrade.Time: var upgradedAt } || asOf == 0 || asOf > upgradedAt)
        {
            return line;
        }

        PutBack marked = line.Clone();
        foreach (TimerRow timer in marked.Timers.Where(timer => timer.HeadStartMs == 0 && timer.Due > upgradedAt))
        {
            timer.HeadStartMs = HeadStart.PutBackMark;
        }

        return marked;
    }
}
