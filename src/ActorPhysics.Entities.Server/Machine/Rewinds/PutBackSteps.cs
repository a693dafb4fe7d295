using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Rewinds;

/// <summary>
/// Freezes an entity, stages what it is to get, and thaws it. A step that does not fit changes nothing, and its answer
/// shows why.
/// </summary>
internal static class PutBackSteps
{
    public static bool IsValid(PutBackStep step) => step.Page is not { } page || page.Work.All(OwnedRows.IsValid);

    public static PutBackStatus Apply(EntityTables tables, in ApplyContext context, ByteString key, PutBackStep step)
    {
        ReadOnlySpan<byte> entity = key.Span;
        MemberRow row = Members.Find(tables, entity) ?? new MemberRow();
        tables.NoteEpoch(context);
        if (step.HasFreeze && step.Freeze == row.Holder && step.Id != row.Holder)
        {
            Freeze(tables, context, entity, row, step.Id);
        }
        else if (step.Page is { } page && Members.AwaitsReplacement(row, step.Id) && page.Number == row.Pages + 1)
        {
            Stage(tables, context, entity, row, page);
        }
        else if (step.Thaw && row.Holder == step.Id && row.FrozenAt != 0 && !ReplacementJobs.IsUnderWay(tables, entity))
        {
            Thaw(tables, context, entity, row);
        }

        tables.Save();
        return new PutBackStatus
        {
            Holder = row.Holder,
            IsFrozen = row.FrozenAt != 0,
            Time = Math.Max(context.Time.UnixMilliseconds, tables.Clock >> StreamRequests.ClockCounterBits),
            HasPending = step.HasFreeze && OwedListing.ReadPendingOf(tables, key).Any(),
        };
    }

    /// <summary>An entity that has not been replaced goes on as it was.</summary>
    public static void Thaw(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, MemberRow row)
    {
        if (row.Replacement is { } replacement && replacement.Id == row.Holder)
        {
            OpenPutBacks.Open(tables, replacement, lostTo: row.FrozenAt);
        }

        DropStaged(tables, entity, row);
        row.FrozenAt = 0;
        Members.Save(tables, entity, row);
        SteeringFeature.RetryNow(tables, entity);
    }

    private static void Freeze(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, MemberRow row, ulong import)
    {
        DropStaged(tables, entity, row);
        row.Holder = import;
        row.FrozenAt = Math.Max(1, context.Time.UnixMilliseconds);
        Members.Save(tables, entity, row);

        // An operator who gives the import up finds its entities by their types.
        tables.ChangeType(entity);
    }

    private static void Stage(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, MemberRow row, StagedPage page)
    {
        if (page.Items is { } items)
        {
            ItemRows.Apply(tables, context, entity, row.StagedItems ??= new EntityRow(), items);
        }

        IEnumerable<Item> work = page.Work.Select((value, place) => new Item
        {
            Key = ByteString.CopyFrom(SortableNumber.Bytes(((long)page.Number << 16) + place)),
            Value = value,
        });
        ItemRows.Apply(
            tables, context, entity, row.StagedWork ??= new EntityRow(), new CollectionEdits { Items = { work } });
        row.Pages = page.Number;
        Members.Save(tables, entity, row);
    }

    private static void DropStaged(EntityTables tables, ReadOnlySpan<byte> entity, MemberRow row)
    {
        ItemRows.DropAll(tables, entity, row.StagedItems ?? new EntityRow());
        ItemRows.DropAll(tables, entity, row.StagedWork ?? new EntityRow());
        row.StagedItems = null;
        row.StagedWork = null;
        row.Pages = 0;
    }
}
