using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Erasures;

/// <summary>The last erasure of each entity. It stays for good, so that nothing from before it brings the entity back.</summary>
internal static class Tombstones
{
    public static byte[] KeyOf(ReadOnlySpan<byte> entity) => [(byte)EntityTable.Tombstones, .. entity];

    public static Tombstone? Find(EntityTables tables, ReadOnlySpan<byte> entity) =>
        tables.Catalog.LastErasure == 0 ? null : tables.Find(KeyOf(entity), Tombstone.Parser);

    /// <summary>0 if the entity was never erased.</summary>
    public static ulong ClockOf(EntityTables tables, ReadOnlySpan<byte> entity) => Find(tables, entity)?.Clock ?? 0;

    public static void Add(in EntityWrite write, Outcome outcome)
    {
        ulong clock = write.Tables.Tick(write.Context.Time);
        write.Tables.ChangeCatalog().LastErasure = clock;
        write.Row.LastErasure = clock;
        Save(write.Tables, write.Entity, new Tombstone
        {
            Clock = clock,
            Time = write.Context.Time.UnixMilliseconds,
            CancelsCalls = outcome.CancelsCalls,
            Effects = write.Context.MachineVersion >= EntityVersions.Release06 ? EffectsOf(write, outcome) : null,
        });
    }

    public static void Save(EntityTables tables, ReadOnlySpan<byte> entity, Tombstone erasure) => tables.Put(KeyOf(entity), erasure);

    /// <summary>Erased data leaves the tables, so the nodes must scrub the shard's files.</summary>
    public static void NoteRemoval(EntityTables tables, in ApplyContext context) =>
        NoteRemoval(tables, context.Time, storesTime: context.MachineVersion >= EntityVersions.Release05);

    /// <inheritdoc cref="NoteRemoval(EntityTables, in ApplyContext)"/>
    public static void NoteRemoval(EntityTables tables, LogTime now, bool storesTime)
    {
        tables.Removals++;
        if (storesTime)
        {
            tables.ChangeCatalog().RemovedAt = now.UnixMilliseconds;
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

    /// <summary>They include those of the tombstone that is replaced, since a restore may go back before both.</summary>
    private static ErasureEffects EffectsOf(in EntityWrite write, Outcome erasing)
    {
        Tombstone? former = Find(write.Tables, write.Entity);
        ErasureEffects effects = former?.Effects ?? new ErasureEffects { IsIncomplete = former is not null };

        // Only a transaction's outcomes lack a reply. A client of release 0.5.0 does not say what else it changes.
        bool isInTransaction = erasing.Reply is null;
        Outcome[] together = isInTransaction ? [.. write.Commit.Outcomes] : [erasing];
        effects.IsIncomplete |= isInTransaction && erasing.ChangedTogether.Count == 0;
        if (write.Row.Version != 0)
        {
            effects.ErasedVersion = ReferenceEquals(together[0], erasing) ? write.Row.Version : write.Commit.Version;
        }

        ByteString self = write.Key;
        Send[] sends = [.. together.SelectMany(each => each.Sends).SelectMany(send => send.Questions.DefaultIfEmpty(send))];
        effects.KeepsState = together.Last(each => each.ChangeCase != Outcome.ChangeOneofCase.None).HasState;
        effects.GoesOn |= effects.KeepsState || Array.Exists(sends, send => send.Entity == self);
        effects.HasCalls |= Array.Exists(sends, send => !send.HasEntity);
        effects.HasEvents |= Array.Exists(together, each => each.Events.Count > 0);

        IEnumerable<ByteString> receivers = sends.Where(send => send.HasEntity).Select(send => send.Entity);
        ByteString[] others = [.. erasing.ChangedTogether.Concat(receivers).Concat(effects.Others).Where(key => key != self).Distinct()];
        effects.IsIncomplete |= others.Length > ReceiptRules.MaxChangedTogether;
        effects.Others.Clear();
        effects.Others.Add(others.Take(ReceiptRules.MaxChangedTogether));
        return effects;
    }
}
