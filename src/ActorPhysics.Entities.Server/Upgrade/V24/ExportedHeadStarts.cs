using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// Carries the <see cref="HeadStart"/> of a timer or request through an export. There its <see cref="HeadStart.PutBackMark"/> says that the shard
/// was upgraded, so work without that mark has the ids of release 0.5.0.
/// </summary>
internal static class ExportedHeadStarts
{
    public static bool IsOfUpgradedShard(ulong exported) => (exported & HeadStart.PutBackMark) != 0;

    /// <summary>The head start of exported work that is put back now.</summary>
    /// <param name="overdueMs">For how long it has been due.</param>
    public static ulong PutBack(EntityTables tables, in ApplyContext context, ulong exported, ulong overdueMs)
    {
        if (context.MachineVersion < EntityVersions.Release06)
        {
            return overdueMs;
        }

        ulong marks = HeadStart.PutBackMark | (IsOfUpgradedShard(exported) ? 0 : HeadStart.LegacyMark);
        ulong headStart = HeadStart.Trim(HeadStart.Combine(overdueMs, exported) | marks);
        ShardHeadStarts.ExpectMarks(tables, headStart, context.MachineVersion);
        return headStart;
    }
}
