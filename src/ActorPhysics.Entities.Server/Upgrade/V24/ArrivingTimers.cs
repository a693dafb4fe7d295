using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// The timers of a put-back that are too many for its commit. They are staged as the items of a hidden collection, and a job of the shard sets them
/// after that commit, so that none depends on the importing process any more. See docs/design/rewinds.md.
/// </summary>
internal static class ArrivingTimers
{
    // It decides replicated state, so it cannot change.
    private const int RowsPerStep = 256;

    public static void Stage(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, EntityRow staged, IEnumerable<TimerRow> timers)
    {
        IEnumerable<Item> items = timers.Select(timer => new Item { Key = ItemKeyOf(timer.Name), Value = timer.ToByteString() });
        ItemRows.Apply(tables, context, entity, staged, new CollectionEdits { Items = { items } });
    }

    public static void Begin(in EntityWrite write, EntityRow staged)
    {
        DropAll(write.Tables, write.Entity);
        Continue(write.Tables, write.Context, write.Entity, new TimerArrival { Staged = staged });
    }

    public static void Step(EntityTables tables, in ApplyContext context)
    {
        if (tables.ArrivingTimers.TakeFirst() is ({ } key, { } value))
        {
            Continue(tables, context, EntityKeys.EntityOf(key), TimerArrival.Parser.ParseFrom(value));
        }
    }

    public static bool Exist(EntityTables tables, ReadOnlySpan<byte> entity) => Find(tables, entity) is not null;

    public static IEnumerable<TimerRow> Read(EntityTables tables, ByteString entity) => Find(tables, entity.Span)?.Staged.Collections is [var timers]
        ? ItemRows.ReadAll(tables, entity, timers).Select(item => TimerRow.Parser.ParseFrom(item.Value))
        : [];

    /// <summary>A timer that is set or cancelled after the put-back takes the place of the one that has yet to arrive.</summary>
    public static void Drop(in EntityWrite write, string name)
    {
        if (Find(write.Tables, write.Entity) is { } job)
        {
            Remove(write.Tables, write.Context, write.Entity, job, [ItemKeyOf(name)]);
            write.Tables.Put(KeyOf(write.Entity), job);
        }
    }

    public static void DropAll(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        if (Find(tables, entity) is { } job)
        {
            ItemRows.DropAll(tables, entity, job.Staged);
            tables.Store.Delete(KeyOf(entity));
        }
    }

    private static void Continue(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, TimerArrival job)
    {
        if (job.Staged.Collections is not [var timers])
        {
            return;
        }

        ItemPage page = ItemRows.Read(tables, entity, new ReadItems { Collection = timers.Id, From = job.From, Limit = RowsPerStep });
        ExportedTimers.PutBack(tables, context, entity, page.Items.Select(item => TimerRow.Parser.ParseFrom(item.Value)));
        Remove(tables, context, entity, job, page.Items.Select(item => item.Key));
        if (page.HasMore)
        {
            job.From = page.Items[^1].Key;
            tables.ArrivingTimers.Add(KeyOf(entity), EntityRequests.Encode(job));
        }
    }

    private static void Remove(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, TimerArrival job, IEnumerable<ByteString> keys) =>
        ItemRows.Apply(tables, context, entity, job.Staged, new CollectionEdits { Items = { keys.Select(key => new Item { Key = key }) } });

    private static TimerArrival? Find(EntityTables tables, ReadOnlySpan<byte> entity) =>
        tables.ArrivingTimers.IsEmpty ? null : tables.Find(KeyOf(entity), TimerArrival.Parser);

    /// <summary>The expiry, whose name is empty, comes last. It waits only for the earlier timers that have been set.</summary>
    private static ByteString ItemKeyOf(string name) => ByteString.CopyFromUtf8(name.Length == 0 ? "z" : $"t{name}");

    private static byte[] KeyOf(ReadOnlySpan<byte> entity) => EntityKeys.Timed(EntityTable.ArrivingTimers, time: 0, entity);
}
