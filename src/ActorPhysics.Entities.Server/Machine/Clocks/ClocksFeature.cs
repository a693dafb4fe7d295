using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Clocks;

/// <summary>The shard's clocks and its catalog, and what follows for them from a restore or from a wrong time of day.</summary>
internal sealed class ClocksFeature : Feature
{
    public override Table[] Tables => [Table.OfShard(EntityTable.Clocks), Table.OfShard(EntityTable.EpochGaps), Table.OfShard(EntityTable.Catalog)];

    public override void BeforeCommit(in EntityWrite write)
    {
        write.Tables.NoteEpoch(write.Context);
        write.Tables.AdvanceHorizon(write.Context.Time);
        if (write.Context.MachineVersion >= EntityVersions.Release04)
        {
            write.Tables.SkipLongLag();
        }
    }

    public override void OnMerge(EntityTables tables, Catalog arriving)
    {
        Catalog own = tables.ChangeCatalog();
        own.FormerHorizon = Math.Max(own.FormerHorizon, arriving.FormerHorizon);
        own.RewoundAt = Math.Max(own.RewoundAt, arriving.RewoundAt);
        own.RestoredClock = Math.Max(own.RestoredClock, arriving.RestoredClock);
        own.RestoredAt = Math.Max(own.RestoredAt, arriving.RestoredAt);
        ShardHeadStarts.InheritUpgrade(own, arriving);
        own.RepairFrom = arriving.RepairFrom.IsEmpty ? own.RepairFrom : ClockRepair.Start;
        ClockReturn.Inherit(own, arriving);
    }

    public override ulong NextDue(EntityTables tables) =>
        tables.Catalog.RepairFrom.IsEmpty && !ShardHeadStarts.AwaitsTime(tables) ? ClockReturn.CheckTime(tables.Catalog) : AtOnce;

    public override void Step(EntityTables tables, in ApplyContext context)
    {
        tables.NoteEpoch(context);
        if (tables.Catalog is { RepairFrom.IsEmpty: false } or { OpenRewinds.Count: > 0 })
        {
            ClockReturn.Observe(tables, context.Time);
            ClockRepair.Step(tables, context);
            tables.Save();
        }

        if (context.MachineVersion >= EntityVersions.Release04 && ShardHeadStarts.AwaitsTime(tables))
        {
            tables.ChangeCatalog().RestoredAt = context.Time.UnixMilliseconds;
        }
    }
}
