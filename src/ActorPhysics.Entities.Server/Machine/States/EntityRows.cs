using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.States;

/// <summary>
/// Reads and writes the rows of entities. A large state lies apart, as a <em>base</em>, and the row holds the edits since then. So a small change
/// writes little, and a check of the version reads little. See docs/design/call-path.md.
/// </summary>
internal sealed class EntityRows(EntityTables tables)
{
    // These decide replicated state, so they cannot change.
    public const int MinBaseBytes = 2048;
    private const int BytesPerEditedByte = 16;

    public CommitMemory Memory { get; } = new();

    /// <summary>The row with a state that is valid until <see cref="Memory"/> is released.</summary>
    public EntityRow ReadForCommit(ReadOnlySpan<byte> entity)
    {
        EntityRow row = ReadHead(entity);
        if (row.HasEdits)
        {
            Memory.Base = tables.Store.TryRead(BaseKeyOf(entity), Memory.Allocate, out ReadOnlyMemory<byte> whole) ? whole : throw NoBase();
            row.State = UnsafeByteOperations.UnsafeWrap(row.Edits.IsEmpty ? whole : StatePatch.Apply(whole.Span, row.Edits.Span, Memory));
        }

        return row;
    }

    /// <summary>The row with its state.</summary>
    public EntityRow Read(ReadOnlySpan<byte> entity) => WithState(entity, ReadHead(entity));

    /// <summary>The row as it is stored, which may be without its state.</summary>
    public EntityRow ReadHead(ReadOnlySpan<byte> entity) => tables.Find(EntityKeys.Row(entity), EntityRow.Parser) ?? new EntityRow();

    /// <summary>The row with its state, at which a scan of the entities stands.</summary>
    public EntityRow ReadAt(StoreCursor cursor) => WithState(EntityKeys.EntityOf(cursor.Key), EntityRow.Parser.ParseFrom(cursor.Value));

    public EntityRow WithState(ReadOnlySpan<byte> entity, EntityRow head)
    {
        if (head.HasEdits)
        {
            ReadOnlyMemory<byte> whole = tables.Store.TryGet(BaseKeyOf(entity), out ReadOnlyMemory<byte> stored) ? stored : throw NoBase();
            head.State = UnsafeByteOperations.UnsafeWrap(head.Edits.IsEmpty ? whole : StatePatch.Apply(whole.Span, head.Edits.Span));
        }

        return head;
    }

    /// <summary>Chooses how the new state of the row from <see cref="ReadForCommit"/> is stored. <see cref="Save"/> must follow.</summary>
    public void PlaceState(ReadOnlySpan<byte> entity, EntityRow row)
    {
        if (row.State.Length < MinBaseBytes)
        {
            DropBase(entity, row);
        }
        else if (!row.HasEdits)
        {
            tables.Store.Add(BaseKeyOf(entity), row.State.Span);
            row.Edits = ByteString.Empty;
        }
        else if (StatePatch.TryCreate(Memory.Base.Span, row.State.Span, row.State.Length / BytesPerEditedByte) is { } edits)
        {
            row.Edits = UnsafeByteOperations.UnsafeWrap(edits);
        }
        else
        {
            tables.Store.Put(BaseKeyOf(entity), row.State.Span);
            row.Edits = ByteString.Empty;
        }
    }

    public void DropBase(ReadOnlySpan<byte> entity, EntityRow row)
    {
        if (row.HasEdits)
        {
            tables.Store.Delete(BaseKeyOf(entity));
            row.ClearEdits();
        }
    }

    public void Save(ReadOnlySpan<byte> entity, EntityRow row)
    {
        ByteString state = row.State;
        row.State = row.HasEdits ? ByteString.Empty : state;
        tables.Put(EntityKeys.Row(entity), row);
        row.State = state;
    }

    private static byte[] BaseKeyOf(ReadOnlySpan<byte> entity) => [(byte)EntityTable.Bases, .. entity];

    private static InvalidDataException NoBase() => new("An entity's row names a base that the store lacks.");
}
