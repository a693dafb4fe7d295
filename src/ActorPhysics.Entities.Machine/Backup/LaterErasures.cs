using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>Carries erasures from a later state of the cluster to an earlier one, which is being restored.</summary>
internal static class LaterErasures
{
    /// <summary>Lists the erasures in a backup that have a later clock than <paramref name="after"/>.</summary>
    public static ByteString Read(BackupSections backup, ulong after)
    {
        var list = new TombstoneList();
        new BackupShards(static _ => { }, Collect, Collect).Read(backup);
        return list.ToByteString();

        void Collect(EntityMachine shard, OutboxState outbox) => list.Rows.Add(Tombstones.ReadAll(shard.Tables).Where(each => each.Clock > after));
    }

    /// <inheritdoc cref="IErasingMachine.EraseAgain"/>
    public static void Repeat(ReplicatedState shard, EntityTables tables, ReadOnlySpan<byte> erasures)
    {
        var context = new ApplyContext(shard.Applied, Ordinal: default, shard.Time) { MachineVersion = EntityRequests.TombstoneVersion };
        foreach (Tombstone erasure in TombstoneList.Parser.ParseFrom(erasures).Rows)
        {
            ReadOnlySpan<byte> entity = erasure.Key.Span;
            if (shard.Ownership is { Outgoing: { } leaving } keys && leaving.Range.Contains(keys.Kind, entity))
            {
                throw Unsettled(erasure, "a split or a merge");
            }

            if (shard.Ownership?.Owns(entity) == false || Tombstones.ClockOf(tables, entity) >= erasure.Clock)
            {
                continue;
            }

            if (shard.Transactions?.HolderOf(entity) is not null)
            {
                throw Unsettled(erasure, "a transaction");
            }

            Erase(tables, context, erasure);
        }
    }

    /// <summary>The tombstone is the original one, because exports and messages of the former cluster are judged by it.</summary>
    private static void Erase(EntityTables tables, in ApplyContext context, Tombstone erasure)
    {
        var outcome = new Outcome { Deleted = true, Erases = true, CancelsCalls = erasure.CancelsCalls };
        var commit = new Commit { ExpectedVersion = tables.Rows.ReadHead(erasure.Key.Span).Version, Outcomes = { outcome } };
        tables.RaiseClock(erasure.Clock);
        EntityCommands.Commit(tables, context, erasure.Key, commit);
        Tombstones.Save(tables, erasure.Key.Span, new Tombstone(erasure) { Key = ByteString.Empty });
    }

    private static InvalidDataException Unsettled(Tombstone erasure, string change) => new(
        $"{erasure.Key.ToStringUtf8()} was erased later, and at this restore point it is in the middle of {change}. Choose a time a little "
        + "earlier, or restore erased entities too (--with-erased, or the option RestoreErased).");
}
