using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Formats;

/// <summary>What a shard knows of the restores that an entity has been through. <c>default</c> is none. It decides no state.</summary>
/// <param name="RestoredAt">When the former cluster had ended at the latest, in Unix milliseconds; 0 if there was none.</param>
/// <param name="IsOfLegacyBackup">Whether the shard had the ids of release 0.5.0 in its last restore.</param>
/// <param name="Upgrade">Null unless the shard has risen from that release.</param>
/// <param name="PutBacks">How often the entity was put back.</param>
internal readonly record struct RestoreHistory(ulong RestoredAt, bool IsOfLegacyBackup, KeysUpgrade? Upgrade, uint PutBacks)
{
    public bool WasPutBack => PutBacks > 0;

    /// <summary>When the step after the entity's delay may have run before a put-back; null if it cannot have.</summary>
    public TimeRange? FirstRunOfDelay { get; init; }

    /// <summary>Work from a shard that had risen has no mark, although this shard may have handled it before its own rise.</summary>
    public bool MayPrecedeUpgrade(ulong headStart, ulong nowMs)
    {
        ulong length = HeadStart.LengthOf(headStart);
        if (HeadStart.IsOfPutBack(headStart))
        {
            // The export has said it for the entity that was put back.
            return !WasPutBack && nowMs <= Upgrade?.Time + length;
        }

        // The work of such a backup may have stayed paused until a second one was taken.
        return length > 0 && (IsOfLegacyBackup || (Upgrade is { RestoredClock: not 0 } && RestoredAt <= Upgrade.Time + length));
    }
}
