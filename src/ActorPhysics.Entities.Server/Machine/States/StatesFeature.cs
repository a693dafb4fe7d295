using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.States;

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
            IsCounted = true,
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

    /// <summary>A state that follows in the same commit would otherwise be stored as edits of the erased one.</summary>
    public override void OnErase(in EntityWrite write, ErasureRow rest)
    {
        if (write.Context.MachineVersion >= EntityVersions.Release06)
        {
            write.Tables.Rows.DropBase(write.Entity, write.Row);
        }
    }

    public override void AfterCommit(in EntityWrite write, ByteString before)
    {
        EntityRow row = write.Row;
        if (before.IsEmpty != row.State.IsEmpty)
        {
            write.Tables.ChangeType(write.Entity).Entities += before.IsEmpty ? 1 : -1;
            bool isCreated = before.IsEmpty && write.Context.MachineVersion >= EntityVersions.Release07;
            row.CreatedAt = isCreated ? write.Context.Time.UnixMilliseconds : 0;
        }

        if (write.Context.IsDecided && before != row.State)
        {
            write.Tables.NoteDecided(write.Entity);
        }

        if ((write.Context.MachineVersion >= EntityVersions.Release04 || row.HasEdits) && before != row.State)
        {
            write.Tables.Rows.PlaceState(write.Entity, row);
        }
    }

    public override void Count(EntityTables counts, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int change)
    {
        if (EntityRow.Parser.ParseFrom(value).Version != 0)
        {
            counts.ChangeType(EntityKeys.EntityOf(key)).Entities += change;
        }
    }

    public override void ClearCounts(EntityTables tables)
    {
        foreach (TypeRow type in tables.ChangeCatalog().Rows)
        {
            type.Entities = 0;
        }
    }

    public override void AddCounts(EntityTables tables, EntityTables counts)
    {
        foreach (TypeRow type in counts.Catalog.Rows)
        {
            tables.ChangeType(type).Entities += type.Entities;
        }
    }
}
