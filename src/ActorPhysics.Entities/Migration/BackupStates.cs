using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Machine;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Migration;

/// <summary>Reads stored states from a backup, without the application's code.</summary>
internal static class BackupStates
{
    /// <summary>Passes on each entity whose key begins with the prefix, once.</summary>
    /// <returns>The keys of those that a transaction, split or merge was changing, so that a restore might give them another state.</returns>
    /// <exception cref="ArgumentException">The backup holds no entities.</exception>
    public static IReadOnlyCollection<ByteString> Read(string path, ByteString prefix, Action<EntityRow> onRow)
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

        new BackupShards(NoteUndecided, (shard, _) => ReadRows(shard, prefix, Pass), (keys, _) => ReadRows(keys, prefix, moving.Add)).Read(path);
        foreach (EntityRow row in moving.Where(row => !seen.Contains(row.Key)))
        {
            unsettled.Add(row.Key);
            Pass(row);
        }

        return unsettled;
    }

    private static void ReadRows(EntityMachine machine, ByteString prefix, Action<EntityRow> onRow)
    {
        byte[] first = EntityKeys.Row(prefix.Span);
        for (StoreCursor cursor = machine.Tables.Store.Scan(first, EntityKeys.After(first)); cursor.MoveNext();)
        {
            if (machine.Tables.Rows.ReadAt(cursor) is { Version: not 0 } row)
            {
                onRow(EntityQueries.WithoutCallers(row, EntityKeys.EntityOf(cursor.Key)));
            }
        }
    }
}
