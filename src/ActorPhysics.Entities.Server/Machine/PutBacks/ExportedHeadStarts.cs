using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Formats;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.PutBacks;

/// <summary>
/// Carries the <see cref="HeadStart"/> of a timer or request through an export. There its <see cref="HeadStart.PutBackMark"/> says that the shard
/// was upgraded, so work without that mark has the ids of release 0.5.0.
/// </summary>
/// <param name="MachineVersion">Of the shard that is exported.</param>
/// <param name="Time">Of that shard.</param>
internal readonly record struct ExportedHeadStarts(int MachineVersion, LogTime Time)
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

    public ulong Of(EntityTables tables, TimerRow timer) => ToExported(ShardHeadStarts.Of(tables, timer, Time));

    public ulong Of(EntityTables tables, OwedItem item) => ToExported(ShardHeadStarts.Of(tables, item, Time));

    private ulong ToExported(ulong headStart) => MachineVersion >= EntityVersions.Release06
        ? HeadStart.Trim(headStart) | HeadStart.PutBackMark
        : HeadStart.Trim(headStart) & ~HeadStart.PutBackMark;
}
