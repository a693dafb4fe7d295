using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>The last erasure of each entity. It stays for good, so that nothing from before it brings the entity back.</summary>
internal static class Tombstones
{
    public static Tombstone? Find(EntityTables tables, ReadOnlySpan<byte> entity) =>
        tables.Catalog.LastErasure == 0 ? null : tables.Find(KeyOf(entity), Tombstone.Parser);

    /// <summary>0 if the entity was never erased.</summary>
    public static ulong ClockOf(EntityTables tables, ReadOnlySpan<byte> entity) => Find(tables, entity)?.Clock ?? 0;

    public static void Add(in EntityWrite write, bool cancelsCalls)
    {
        ulong clock = write.Tables.Tick(write.Context.Time);
        write.Tables.ChangeCatalog().LastErasure = clock;
        write.Row.LastErasure = clock;
        Save(write.Tables, write.Entity, new Tombstone { Clock = clock, Time = write.Context.Time.UnixMilliseconds, CancelsCalls = cancelsCalls });
    }

    public static void Save(EntityTables tables, ReadOnlySpan<byte> entity, Tombstone erasure) => tables.Put(KeyOf(entity), erasure);

    /// <summary>Erased data leaves the tables, so the nodes must scrub the shard's files.</summary>
    public static void NoteRemoval(EntityTables tables, in ApplyContext context)
    {
        tables.Removals++;
        if (context.MachineVersion >= EntityRequests.TombstoneVersion)
        {
            tables.ChangeCatalog().RemovedAt = context.Time.UnixMilliseconds;
        }
    }

    /// <summary>Each has its key.</summary>
    public static IEnumerable<Tombstone> ReadAll(EntityTables tables)
    {
        for (StoreCursor row = tables.Scan(EntityTable.Tombstones); row.MoveNext();)
        {
            Tombstone erasure = Tombstone.Parser.ParseFrom(row.Value);
            erasure.Key = ByteString.CopyFrom(EntityKeys.EntityOf(row.Key));
            yield return erasure;
        }
    }

    private static byte[] KeyOf(ReadOnlySpan<byte> entity) => [(byte)EntityTable.Tombstones, .. entity];
}
