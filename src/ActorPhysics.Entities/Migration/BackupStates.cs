using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Machine;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Migration;

/// <summary>Reads stored states from a backup, without the application's code.</summary>
internal static class BackupStates
{
    /// <summary>Passes on each entity whose key begins with the prefix, once.</summary>
    /// <param name="isWholeKey">Whether only the entity of exactly that key is wanted.</param>
    /// <returns>The keys of those that a transaction, split or merge was changing, so that a restore might give them another state.</returns>
    /// <exception cref="ArgumentException">The backup holds no entities.</exception>
    public static IReadOnlyCollection<ByteString> Read(BackupSections backup, ByteString prefix, Action<EntityRow> onRow, bool isWholeKey = false)
    {
        HashSet<ByteString> seen = [];
        HashSet<ByteString> unsettled = [];
        List<EntityRow> moving = [];
        void Pass(EntityRow row)
        {
            if (seen.Add(row.Key))
            {
                onRow(row);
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
        new BackupShards(NoteUndecided, (shard, _) => ReadRows(shard, first, end, Pass), (keys, _) => ReadRows(keys, first, end, moving.Add))
            .Read(backup, onlyKey: isWholeKey ? prefix : null);
        foreach (EntityRow row in moving.Where(row => !seen.Contains(row.Key)))
        {
            unsettled.Add(row.Key);
            Pass(row);
        }

        return unsettled;
    }

    private static void ReadRows(EntityMachine machine, byte[] first, byte[] end, Action<EntityRow> onRow)
    {
        for (StoreCursor cursor = machine.Tables.Store.Scan(first, end); cursor.MoveNext();)
        {
            if (machine.Tables.Rows.ReadAt(cursor) is { Version: not 0 } row)
            {
                onRow(EntityQueries.WithoutCallers(row, EntityKeys.EntityOf(cursor.Key)));
            }
        }
    }
}
