using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Indexes;

/// <summary>The indexes on members and stamps. Their rows follow from the states, so an export leaves them out and a put-back renews them.</summary>
internal sealed class IndexesFeature : Feature
{
    public override Table[] Tables =>
    [
        Derived(EntityTable.Indexes, static key => 1 + sizeof(ushort) + BinaryPrimitives.ReadUInt16BigEndian(key[1..])) with { IsCounted = true },
        Derived(EntityTable.OrderedIndexes, static key => key.Length - (BinaryPrimitives.ReadUInt16BigEndian(key[^2..]) + 1 + sizeof(ushort))),
    ];

    public override void BeforeCommit(in EntityWrite write)
    {
        Commit commit = write.Commit;
        for (int i = 0; i < commit.Indexes.Count; i++)
        {
            IndexRows.Declare(write.Tables, write.Entity, commit.Indexes[i]);
        }

        for (int i = 0; i < commit.OrderedIndexes.Count; i++)
        {
            IndexRows.Declare(write.Tables, write.Entity, commit.OrderedIndexes[i]);
        }

        for (int i = 0; i < commit.DroppedIndexes.Count; i++)
        {
            IndexRows.Drop(write.Tables, write.Entity, commit.DroppedIndexes[i]);
        }

        if (write.Context.MachineVersion >= EntityVersions.Release04 && StampRows.AreWantedBy(commit))
        {
            IndexRows.Declare(write.Tables, write.Entity, StateStamp.IndexName);
        }
    }

    public override void AfterCommit(in EntityWrite write, ByteString before) =>
        IndexRows.Update(write.Tables, write.Entity, before.Span, write.Row.State.Span);

    public override void OnMerge(EntityTables tables, Catalog arriving)
    {
        foreach (TypeRow type in arriving.Rows)
        {
            IndexRows.Merge(tables.ChangeType(type), type);
        }
    }

    public override void Count(EntityTables counts, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int change) =>
        StampRows.CountRow(counts, key, change);

    public override void ClearCounts(EntityTables tables)
    {
        foreach (TypeRow type in tables.ChangeCatalog().Rows)
        {
            type.Stamps.Clear();
        }
    }

    public override void AddCounts(EntityTables tables, EntityTables counts)
    {
        foreach (TypeRow type in counts.Catalog.Rows)
        {
            foreach (StampRow stamp in type.Stamps)
            {
                StampRows.Count(tables.ChangeType(type), stamp.Stamp.ToByteArray(), stamp.States);
            }
        }
    }

    /// <summary>It goes by the states, because earlier versions have stored the stamps in their order.</summary>
    public override void Recount(EntityTables tables)
    {
        ClearCounts(tables);
        for (StoreCursor row = tables.Scan(EntityTable.Entities); row.MoveNext();)
        {
            if (tables.Rows.ReadAt(row) is { Version: not 0 } entity)
            {
                StampRows.Recount(tables, EntityKeys.EntityOf(row.Key), entity.State.Span);
            }
        }
    }

    public override bool IsRemoving(EntityTables tables, ulong clock) => tables.Catalog.Rows.Any(type => type.Indexes.Any(index => index.IsDropped));

    public override ulong NextDue(EntityTables tables) => IndexRows.NextToBuild(tables) is null ? Never : AtOnce;

    public override void Step(EntityTables tables, in ApplyContext context)
    {
        if (IndexRows.NextToBuild(tables) is { } index)
        {
            IndexRows.BuildStep(tables, index);
            tables.Save();
        }
    }

    private static Table Derived(EntityTable id, EntityOffset entityAt) => new(id)
    {
        MovesWithEntity = true,
        AfterDeletion = Remains.Nothing,
        AfterErasure = Remains.Nothing,
        IsExported = false,
        IsPutBack = true,
        EntityAt = entityAt,
    };
}
