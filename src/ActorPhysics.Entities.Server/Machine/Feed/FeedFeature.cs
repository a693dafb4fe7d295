using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Feed;

/// <summary>The recent changes, for watchers. <see cref="EntityCommands"/> adds each together with its state.</summary>
internal sealed class FeedFeature : Feature
{
    public override Table[] Tables =>
    [
        Table.BesideState(EntityTable.Feed, afterDeletion: Remains.Data, afterErasure: Remains.RowsWithoutData) with
        {
            EntityAt = static _ => EntityKeys.TimedBytes + sizeof(ulong),
            IsCounted = true,
        },
        Table.BesideState(EntityTable.PastStates, afterDeletion: Remains.Data, afterErasure: Remains.Nothing) with { IsCounted = true },
        Table.BesideState(EntityTable.ErasedInFeed, afterDeletion: Remains.Nothing, afterErasure: Remains.Nothing),
    ];

    public override void OnErase(in EntityWrite write, ErasureRow rest)
    {
        if (write.Context.MachineVersion >= EntityVersions.Release05)
        {
            FeedErasures.Add(write.Tables, write.Context, write.Entity);
        }
        else
        {
            FeedErasures.EraseAtOnce(write.Tables, write.Entity);
        }

        write.Row.PatchedChanges = 0;
    }

    public override bool IsRemoving(EntityTables tables, ulong clock) => tables.Catalog.FeedPass?.Served < clock;

    public override void Expire(in EntityWrite write) => ChangeFeed.Trim(write);

    public override ulong NextDue(EntityTables tables) => tables.Catalog.FeedPass is null ? Never : AtOnce;

    public override void Step(EntityTables tables, in ApplyContext context) => FeedErasures.Step(tables);

    public override void OnMerge(EntityTables tables, Catalog arriving)
    {
        if (arriving.FeedPass is not null)
        {
            FeedErasures.BeginPass(tables);
        }

        foreach (TypeRow type in arriving.Rows)
        {
            TypeRow own = tables.ChangeType(type);
            own.TrimmedThrough = Math.Max(own.TrimmedThrough, type.TrimmedThrough);
        }
    }

    public override void Count(EntityTables counts, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int change) =>
        counts.FeedBytes += change * ChangeFeed.CostOf(key, value);

    public override void ClearCounts(EntityTables tables) => tables.FeedBytes = 0;

    public override void AddCounts(EntityTables tables, EntityTables counts) => tables.FeedBytes += counts.FeedBytes;
}
