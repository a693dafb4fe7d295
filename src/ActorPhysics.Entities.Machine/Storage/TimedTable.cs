using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// A table whose keys begin with a time, and leave from the front. It caches a lower bound of those times, so that most commands scan nothing, and no scan
/// passes the deleted keys that RocksDB has not yet compacted away. The cache decides no state.
/// </summary>
internal sealed class TimedTable(StateStore store, EntityTable table, TimedTable? origin)
{
    private ulong? _earliest = origin?._earliest;

    /// <summary>No key has an earlier time.</summary>
    public ulong Earliest => _earliest ??= From(0) is var cursor && cursor.MoveNext() ? EntityKeys.TimeOf(cursor.Key) : ulong.MaxValue;

    public bool IsEmpty => Earliest == ulong.MaxValue;

    /// <param name="key">Must be absent.</param>
    public void Add(byte[] key, ReadOnlySpan<byte> value = default)
    {
        _earliest = Math.Min(Earliest, EntityKeys.TimeOf(key));
        store.Add(key, value);
    }

    public StoreCursor From(ulong time) => store.Scan(EntityKeys.Timed(table, time), [(byte)(table + 1)]);

    /// <summary>Deletes and returns the first keys up to a time.</summary>
    public IReadOnlyList<byte[]> TakeThrough(ulong time, int limit) => Earliest > time ? [] : Take(time, limit);

    /// <summary>Deletes and returns the first row; nulls if there is none.</summary>
    public (byte[]? Key, byte[]? Value) TakeFirst()
    {
        byte[]? value = null;
        List<byte[]> first = IsEmpty ? [] : TakeWhile(row => value is null && (value = row.Value.ToArray()) is not null);
        return (first.FirstOrDefault(), value);
    }

    /// <summary>Deletes and returns keys from the front.</summary>
    public List<byte[]> TakeWhile(Func<StoreCursor, bool> takes)
    {
        List<byte[]> taken = [];
        List<int> valueBytes = [];
        StoreCursor cursor = From(Earliest);
        bool hasNext;
        while ((hasNext = cursor.MoveNext()) && takes(cursor))
        {
            taken.Add(cursor.Key.ToArray());
            valueBytes.Add(cursor.Value.Length);
        }

        _earliest = hasNext ? EntityKeys.TimeOf(cursor.Key) : ulong.MaxValue;
        for (int i = 0; i < taken.Count; i++)
        {
            store.Remove(taken[i], valueBytes[i]);
        }

        return taken;
    }

    private List<byte[]> Take(ulong time, int limit) => TakeWhile(row => EntityKeys.TimeOf(row.Key) <= time && limit-- > 0);
}
