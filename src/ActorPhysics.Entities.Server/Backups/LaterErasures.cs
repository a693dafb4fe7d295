using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Upgrade;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Backups;

/// <summary>Carries erasures from a later state of the cluster to an earlier one, which is being restored. See docs/design/erasure.md.</summary>
internal static class LaterErasures
{
    private static ReadOnlySpan<byte> MovingKey => [(byte)EntityTable.MovingErasures];

    /// <summary>Lists the erasures in a backup that have a later clock than <paramref name="after"/>.</summary>
    public static ByteString Read(BackupSections backup, ulong after)
    {
        var list = new TombstoneList();
        new BackupShards(static _ => { }, Collect, Collect).Read(backup);
        return list.ToByteString();

        void Collect(EntityMachine shard, OutboxState outbox)
        {
            foreach (Tombstone erasure in Tombstones.ReadAll(shard.Tables).Where(each => each.Clock > after))
            {
                // A client or an answer may have given the entity its anonymous state.
                erasure.Effects?.GoesOn |= shard.Tables.Rows.ReadHead(erasure.Key.Span).Version != 0;
                erasure.OvertakenCommit = 0;
                list.Rows.Add(erasure);
            }
        }
    }

    /// <inheritdoc cref="IErasingMachine.EraseAgain"/>
    public static void Repeat(ReplicatedState shard, EntityTables tables, ReadOnlySpan<byte> erasures, GroupId taker)
    {
        TombstoneList moving = ReadMoving(tables);
        foreach (Tombstone erasure in TombstoneList.Parser.ParseFrom(erasures).Rows)
        {
            bool hasLeft = HasLeft(shard, erasure);
            if (hasLeft && taker == default)
            {
                throw new InvalidDataException(
                    $"{erasure.Key.ToStringUtf8()} was erased later, and this backup does not say to which shard it is moving. Make the backup "
                    + "again with this release, or choose a time a little earlier.");
            }

            if (shard.Ownership?.Owns(erasure.Key.Span) != false)
            {
                erasure.OvertakenCommit = UndecidedVersionOf(shard, erasure.Key);
                RepeatOnce(tables, shard.Applied, shard.Time, erasure, notedAt: new LogTime(erasure.Time));
            }
            else if (hasLeft || taker == shard.Applied.Group)
            {
                moving.Rows.Add(erasure);
            }
        }

        if (moving.Rows.Count > 0)
        {
            tables.Put(MovingKey, moving);
        }
    }

    /// <inheritdoc cref="IErasingMachine.EraseArrived"/>
    public static void RepeatArrived(EntityTables tables, KeyOwnership keys, GroupId self, LogTime now)
    {
        if (ReadMoving(tables) is not { Rows.Count: > 0 } moving)
        {
            return;
        }

        tables.Store.Delete(MovingKey);
        foreach (Tombstone erasure in moving.Rows.Where(each => keys.Owns(each.Key.Span)))
        {
            RepeatOnce(tables, new Coordinate(self, default, default, default), now, erasure);
        }
    }

    /// <summary>Erases in a copy of the rows that a shard has handed out, so that a reader of the backup sees what their taker will have.</summary>
    public static void RepeatDeparted(ReplicatedState giver, EntityTables departed)
    {
        foreach (Tombstone erasure in ReadMoving(((EntityMachine)giver.Machine).Tables).Rows.Where(each => HasLeft(giver, each)))
        {
            RepeatOnce(departed, giver.Applied, giver.Time, erasure);
        }
    }

    /// <summary>
    /// Applies the commit of a transaction whose entity a restore has erased since the vote. Its messages and receipts count, as the transaction's
    /// other parts do. Its lock has kept all other writes away, so erasing once more takes only its own data.
    /// </summary>
    /// <returns>False for any other commit.</returns>
    public static bool TryCommitOvertaken(EntityTables tables, in ApplyContext context, ByteString key, Commit commit)
    {
        if (Tombstones.Find(tables, key.Span) is not { OvertakenCommit: not 0 } erasure || erasure.OvertakenCommit != commit.Version)
        {
            return false;
        }

        erasure.Key = key;
        erasure.OvertakenCommit = 0;
        if (commit.Outcomes.Any(each => each.ChangeCase != Outcome.ChangeOneofCase.None || each.Collections.Count > 0))
        {
            UnfinishedErasures.NoteLostCommit(tables, erasure, context.Time);
        }

        IEnumerable<Outcome> rest = commit.Outcomes.Select(each => new Outcome { Origin = each.Origin, Reply = each.Reply, Sends = { each.Sends } });
        EntityCommands.Commit(tables, context, key, new Commit { Outcomes = { rest } });
        Erase(tables, context.Coordinate, context.Time, erasure);
        return true;
    }

    private static TombstoneList ReadMoving(EntityTables tables) => tables.Find(MovingKey, TombstoneList.Parser) ?? new TombstoneList();

    private static bool HasLeft(ReplicatedState shard, Tombstone erasure) =>
        shard.Ownership is { Outgoing: { } leaving } keys
        && leaving.Range.Contains(keys.Kind, keys.PlaceOf(erasure.Key.Span));

    /// <summary>The version that a prepared transaction would give the entity; 0 if there is none.</summary>
    private static ulong UndecidedVersionOf(ReplicatedState shard, ByteString key)
    {
        if (shard.Transactions?.WriterOf(key.Span) is not { } writer)
        {
            return 0;
        }

        IEnumerable<EntityRequest> requests = shard.Transactions[writer].Commands.Select(command => EntityRequest.Parser.ParseFrom(command.Span));
        return requests.FirstOrDefault(request => request.Key == key)?.Commit?.Version ?? 0;
    }

    /// <param name="notedAt">For the notes, if the shard still has the time of its backup.</param>
    private static void RepeatOnce(EntityTables tables, Coordinate at, LogTime now, Tombstone erasure, LogTime? notedAt = null)
    {
        if (Tombstones.ClockOf(tables, erasure.Key.Span) < erasure.Clock)
        {
            UnfinishedErasures.Note(tables, erasure, notedAt ?? now);
            Erase(tables, at, now, erasure);
        }
    }

    /// <summary>The tombstone is the original one, because exports and messages of the former cluster are judged by it.</summary>
    private static void Erase(EntityTables tables, Coordinate at, LogTime now, Tombstone erasure)
    {
        ApplyContext context = FixedRules.OfRepeatedErasure(at, now);
        var outcome = new Outcome { Deleted = true, Erases = true, CancelsCalls = erasure.CancelsCalls };
        var commit = new Commit { ExpectedVersion = tables.Rows.ReadHead(erasure.Key.Span).Version, Outcomes = { outcome } };
        tables.RaiseClock(erasure.Clock);
        EntityCommands.Commit(tables, context, erasure.Key, commit);
        Tombstones.Save(tables, erasure.Key.Span, new Tombstone(erasure) { Key = ByteString.Empty, IsRepeated = true });
    }
}
