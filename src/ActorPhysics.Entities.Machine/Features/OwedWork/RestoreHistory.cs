using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Clocks;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

/// <summary>What a shard knows of the restores that an entity has been through. <c>default</c> is none. It decides no state.</summary>
/// <param name="RestoredAt">When the former cluster had ended at the latest, in Unix milliseconds; 0 if there was none.</param>
/// <param name="IsOfLegacyBackup">Whether the shard had the ids of release 0.5.0 in its last restore.</param>
/// <param name="KnowsUpgrade">Whether the shard has risen from that release itself, and so can mark the work from before.</param>
internal readonly record struct RestoreHistory(ulong RestoredAt, bool IsOfLegacyBackup, bool KnowsUpgrade, bool WasPutBack)
{
    // A head start does not grow while its work waits in a paused queue.
    private const ulong LongestPauseMs = 24 * 3_600_000;

    public static RestoreHistory Read(EntityTables tables, ReadOnlySpan<byte> entity, int machineVersion, LogTime now)
    {
        Catalog catalog = tables.Catalog;
        var history = new RestoreHistory { KnowsUpgrade = catalog.KeysUpgrade?.Time > 0, WasPutBack = PutBacksFeature.WasPutBack(tables, entity) };
        return catalog.RestoredClock == 0 ? history : history with
        {
            RestoredAt = (HeadStart.AwaitsTime(tables) ? now.UnixMilliseconds : catalog.RestoredAt) + ClockSkew.MaxMs,
            IsOfLegacyBackup = machineVersion < EntityRequests.KeptStateVersion || catalog.KeysUpgrade?.RestoredClock == catalog.RestoredClock,
        };
    }

    /// <summary>In a backup from the middle of an upgrade, work from a shard that had risen has no mark, although this shard had not.</summary>
    public bool MayPrecedeUpgrade(ulong headStart, ulong nowMs) =>
        IsOfLegacyBackup && HeadStart.LengthOf(headStart) is > 0 and var length && nowMs <= RestoredAt + length + LongestPauseMs;
}
