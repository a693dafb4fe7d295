using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Entities.Server.Machine;

/// <summary>
/// A table whose keys begin with a time, and leave from the front. It caches a lower bound of those times, so that most commands scan nothing, and no scan
/// passes the deleted keys that RocksDB has not yet compacted away. The cache decides no state.
/// </summary>
internal sealed class TimedTable(StateStore store, EntityTable table, TimedTable? origin)
{
    private ulong? _earliest = origin?._earliest;
    private int _lastTaken;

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

    /// <summary>The keys up to a time, which is not the greatest.</summary>
    public StoreCursor Through(ulong time) => store.Scan(EntityKeys.Timed(table, Math.Min(Earliest, time)), EntityKeys.Timed(table, time + 1));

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
    /// <param name="takes">It may look keys up, but must not scan.</param>
    /// <param name="latest">No later key is taken, so the scan may end among the hidden rows beyond it.</param>
    public List<byte[]> TakeWhile(Func<StoreCursor, bool> takes, ulong latest = ulong.MaxValue)
    {
        List<byte[]> taken = new(_lastTaken);
        List<int> valueBytes = new(_lastTaken);
        StoreCursor cursor = store.ScanFront(EntityKeys.Timed(table, Earliest), _lastTaken, out byte[]? rest);
        bool hasNext = Collect();
        if (!hasNext && rest is not null)
        {
            cursor = store.Scan(rest, [(byte)(table + 1)]);
            hasNext = Collect();
        }

        _lastTaken = taken.Count;
        _earliest = hasNext ? EntityKeys.TimeOf(cursor.Key) : ulong.MaxValue;
        for (int i = 0; i < taken.Count; i++)
        {
            store.Remove(taken[i], valueBytes[i]);
        }

        return taken;

        // Returns whether the cursor stands at a row that stays.
        bool Collect()
        {
            while (cursor.MoveNextOrPause())
            {
                if (cursor.IsPaused && EntityKeys.TimeOf(cursor.Key) <= latest)
                {
                    continue;
                }

                if (cursor.IsPaused || !takes(cursor))
                {
                    return true;
                }

                taken.Add(cursor.Key.ToArray());
                valueBytes.Add(cursor.Value.Length);
            }

            return false;
        }
    }

    private List<byte[]> Take(ulong time, int limit) => TakeWhile(row => EntityKeys.TimeOf(row.Key) <= time && limit-- > 0, latest: time);
}
