using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Machine;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Migration;

/// <summary>An entity in a backup.</summary>
/// <param name="Row">With its key.</param>
/// <param name="Contents">Its maps, lists and timers, and the requests whose answers it waits for.</param>
/// <param name="AwaitsAnswer">Whether an answer, or a message to itself, was on its way or given up that the contents lack.</param>
/// <param name="Clock">See <see cref="UndoneReceipts.ClockOfState"/>.</param>
internal sealed record BackupEntity(EntityRow Row, PutBack Contents, bool AwaitsAnswer, ulong Clock)
{
    /// <summary>Its messages to other entities that were under way, and that the contents lack.</summary>
    public EntityCall[] LostMessages { get; init; } = [];
}

/// <summary>Reads stored entities from a backup, without the application's code.</summary>
internal static class BackupStates
{
    /// <summary>Passes on each entity whose key begins with the prefix, once.</summary>
    /// <param name="isWholeKey">Whether only the entity of exactly that key is wanted.</param>
    /// <returns>The keys of those that a transaction, split or merge was changing, so that a restore might give them another state.</returns>
    /// <exception cref="ArgumentException">The backup holds no entities.</exception>
    public static IReadOnlyCollection<ByteString> Read(
        BackupSections backup, ByteString prefix, Action<BackupEntity> onEntity, bool isWholeKey = false)
    {
        HashSet<ByteString> seen = [];
        HashSet<ByteString> unsettled = [];
        List<BackupEntity> moving = [];
        void Pass(BackupEntity entity)
        {
            if (seen.Add(entity.Row.Key))
            {
                onEntity(entity);
            }
        }

        void NoteUndecided(EntityRequest request)
        {
            if (request.Key.Span.StartsWith(prefix.Span) && request.Commit?.Outcomes.Count > 0)
            {
                unsettled.Add(request.Key);
            }
        }

        byte[] first = EntityKeys.Row(prefix.Span);
        byte[] end = isWholeKey ? [.. first, 0] : EntityKeys.After(first);
        ExportedHeadStarts headStarts = default;
        var shards = new BackupShards(
            NoteUndecided,
            (shard, _) => ReadRows(shard, first, end, headStarts, Pass),
            (keys, _) => ReadRows(keys, first, end, headStarts, moving.Add))
        {
            OnLoaded = shard => headStarts = new ExportedHeadStarts(shard.MachineVersion, shard.Time),
        };
        shards.Read(backup, onlyKey: isWholeKey ? prefix : null);
        foreach (BackupEntity entity in moving.Where(each => !seen.Contains(each.Row.Key)))
        {
            unsettled.Add(entity.Row.Key);
            Pass(entity);
        }

        return unsettled;
    }

    private static BackupEntity ReadEntity(EntityTables tables, EntityRow row, ExportedHeadStarts headStarts, bool hasOwnLetter)
    {
        var contents = new PutBack { Timers = { ExportedTimers.Read(tables, row.Key, headStarts), ArrivingTimers.Read(tables, row.Key) } };
        foreach (CollectionRow stored in row.Collections)
        {
            IEnumerable<Item> items = ItemRows.ReadAll(tables, row.Key, stored);
            contents.Collections.Add(new CollectionEdits { Name = stored.Name, IsList = stored.IsList, Items = { items } });
        }

        bool awaitsAnswer = tables.Queues.Rows.Count > 0 && !ExportedRequests.TryReadAll(tables, row.Key, headStarts, contents);
        ulong nowMs = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
        return new BackupEntity(row, contents, awaitsAnswer || hasOwnLetter, UndoneReceipts.ClockOfState(tables, row.Key.Span))
        {
            LostMessages = tables.Queues.Rows.Count == 0 ? [] : ExportedMessages.ReadAll(tables, row.Key, headStarts, contents, nowMs),
        };
    }

    private static void ReadRows(EntityMachine machine, byte[] first, byte[] end, ExportedHeadStarts headStarts, Action<BackupEntity> onEntity)
    {
        HashSet<ByteString> withLetters = ExportedRequests.ReadOwnersOfLetters(machine.Tables);
        for (StoreCursor cursor = machine.Tables.Store.Scan(first, end); cursor.MoveNext();)
        {
            if (machine.Tables.Rows.ReadAt(cursor) is { Version: not 0 } row)
            {
                EntityRow keyed = EntityQueries.WithoutCallers(row, EntityKeys.EntityOf(cursor.Key));
                onEntity(ReadEntity(machine.Tables, keyed, headStarts, withLetters.Contains(keyed.Key)));
            }
        }
    }
}
