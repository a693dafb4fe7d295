using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

/// <summary>The recent changes, for watchers. <see cref="EntityCommands"/> adds each together with its state.</summary>
internal sealed class FeedFeature : Feature
{
    public override Table[] Tables =>
    [
        Table.BesideState(EntityTable.Feed, afterDeletion: Remains.Data, afterErasure: Remains.RowsWithoutData) with
        {
            EntityAt = static _ => EntityKeys.TimedBytes + sizeof(ulong),
        },
        Table.BesideState(EntityTable.PastStates, afterDeletion: Remains.Data, afterErasure: Remains.Nothing),
    ];

    public override void OnErase(in EntityWrite write, ErasureRow rest)
    {
        ChangeFeed.Erase(write.Tables, write.Entity);
        write.Row.PatchedChanges = 0;
    }

    public override void Expire(EntityTables tables, int outcomes) => ChangeFeed.Trim(tables);

    public override void OnMerge(EntityTables tables, Catalog arriving)
    {
        foreach (TypeRow type in arriving.Rows)
        {
            TypeRow own = tables.ChangeType(IndexRows.PrefixOf(type).Span);
            own.TrimmedThrough = Math.Max(own.TrimmedThrough, type.TrimmedThrough);
        }
    }

    public override void Recount(EntityTables tables)
    {
        tables.FeedBytes = 0;
        foreach (Table table in Tables)
        {
            for (StoreCursor row = tables.Scan(table.Id); row.MoveNext();)
            {
                tables.FeedBytes += ChangeFeed.CostOf(row.Key, row.Value);
            }
        }
    }
}
