using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>The entities' rows with their states, and their number for each type.</summary>
internal sealed class StatesFeature : Feature
{
    // The row of a deleted entity keeps the replies to its recent callers, which are the receipts' to erase.
    public override Table[] Tables =>
    [
        new(EntityTable.Entities)
        {
            MovesWithEntity = true,
            AfterDeletion = Remains.Data,
            AfterErasure = Remains.RowsWithoutData,
            IsExported = true,
            IsPutBack = true,
        },
        new(EntityTable.Bases)
        {
            MovesWithEntity = true,
            AfterDeletion = Remains.Nothing,
            AfterErasure = Remains.Nothing,
            IsExported = true,
            IsPutBack = true,
        },
    ];

    public override void AfterCommit(in EntityWrite write, ByteString before)
    {
        EntityRow row = write.Row;
        if (before.IsEmpty != row.State.IsEmpty)
        {
            write.Tables.ChangeType(write.Entity).Entities += before.IsEmpty ? 1 : -1;
        }

        if ((write.Context.MachineVersion >= EntityRequests.PatchVersion || row.HasEdits) && before != row.State)
        {
            write.Tables.Rows.PlaceState(write.Entity, row);
        }
    }

    /// <summary>The stamps are counted here too, so that the states are read only once.</summary>
    public override void Recount(EntityTables tables)
    {
        foreach (TypeRow type in tables.ChangeCatalog().Rows)
        {
            type.Entities = 0;
            type.Stamps.Clear();
        }

        for (StoreCursor row = tables.Scan(EntityTable.Entities); row.MoveNext();)
        {
            if (tables.Rows.ReadAt(row) is { Version: not 0 } entity)
            {
                tables.ChangeType(EntityKeys.EntityOf(row.Key)).Entities++;
                StampRows.Recount(tables, EntityKeys.EntityOf(row.Key), entity.State.Span);
            }
        }
    }
}
