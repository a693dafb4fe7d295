using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>How much each queue of a shard holds, and for how long it has. Invariant: a queue has a row exactly while it holds anything.</summary>
internal sealed class QueueCounts(EntityTables tables)
{
    private const int MaxAgeBuckets = 16;
    private const ulong SecondMs = 1000;

    private readonly QueueRows _queues = tables.Find(Key, QueueRows.Parser) ?? new QueueRows();
    private bool _isChanged;

    public IReadOnlyList<QueueRow> Rows => _queues.Rows;

    private static ReadOnlySpan<byte> Key => [(byte)EntityTable.Queues];

    /// <summary>It may be somewhat too early, since items of similar age are counted together.</summary>
    public static LogTime? OldestIn(QueueRow queue) => queue.Ages.Count == 0 ? null : new LogTime(queue.Ages[0].From * SecondMs);

    public QueueRow? Find(string name)
    {
        for (int i = 0; i < _queues.Rows.Count; i++)
        {
            if (_queues.Rows[i].Name == name)
            {
                return _queues.Rows[i];
            }
        }

        return null;
    }

    /// <summary>A new queue begins at the shard's clock, which no turn that an entity remembers has passed.</summary>
    public QueueRow Change(string name)
    {
        _isChanged = true;
        if (Find(name) is not { } queue)
        {
            queue = new QueueRow { Name = name, Turn = tables.Clock };
            _queues.Rows.Add(queue);
        }

        return queue;
    }

    /// <param name="change">1 for an item that was queued, and -1 for one that has left.</param>
    public void Count(OwedItem item, int change)
    {
        QueueRow queue = Change(item.Queue);
        queue.Pending += change;
        queue.OfErased += item.AfterErasure == 0 ? 0 : change;
        KeyBacklogs.Count(queue, item.LimitKey, change);

        ulong second = item.Since / SecondMs;
        int place = 0;
        while (place < queue.Ages.Count && queue.Ages[place].Through < second)
        {
            place++;
        }

        if (place == queue.Ages.Count || queue.Ages[place].From > second)
        {
            queue.Ages.Insert(place, new AgeBucket { From = second, Through = second });
        }

        queue.Ages[place].Items += change;
        if (queue.Ages[place].Items == 0)
        {
            queue.Ages.RemoveAt(place);
        }
        else if (queue.Ages.Count > MaxAgeBuckets)
        {
            MergeClosest(queue.Ages);
        }
    }

    /// <param name="change">1 for a dead letter that was added, and -1 for one that has left.</param>
    public void CountDead(OwedItem letter, int change)
    {
        QueueRow queue = Change(letter.Queue);
        queue.Dead += change;
        queue.OfErased += KeptLetters.IsOne(letter) ? change : 0;
    }

    public void Clear()
    {
        foreach (QueueRow queue in _queues.Rows)
        {
            _isChanged = true;
            queue.Pending = 0;
            queue.Dead = 0;
            queue.OfErased = 0;
            queue.Parked = 0;
            queue.KeyCounts.Clear();
            queue.Ages.Clear();
        }
    }

    public void Add(QueueCounts other)
    {
        foreach (QueueRow added in other.Rows)
        {
            QueueRow queue = Change(added.Name);
            queue.Pending += added.Pending;
            queue.Dead += added.Dead;
            queue.OfErased += added.OfErased;
            queue.Parked += added.Parked;
            KeyBacklogs.Add(queue, added);
            AgeBucket[] ages = [.. queue.Ages.Concat(added.Ages.Clone()).OrderBy(bucket => bucket.From)];
            queue.Ages.Clear();
            Array.ForEach(ages, bucket => Append(queue.Ages, bucket));
            while (queue.Ages.Count > MaxAgeBuckets)
            {
                MergeClosest(queue.Ages);
            }
        }
    }

    /// <summary>Lanes from another shard may have earlier turns than their queue has reached here.</summary>
    public void ResumeTurns()
    {
        foreach (QueueRow queue in _queues.Rows.Where(queue => queue.Pending > 0))
        {
            StoreCursor ready = tables.Store.Scan(OwedKeys.IndexPrefix(queue.Name, LaneState.Ready), OwedKeys.IndexEnd(queue.Name, LaneState.Ready));
            if (ready.MoveNext())
            {
                Change(queue.Name).Turn = Math.Min(queue.Turn, OwedKeys.RankOf(ready.Key));
            }
        }
    }

    public void Save()
    {
        if (!_isChanged)
        {
            return;
        }

        _isChanged = false;
        for (int i = _queues.Rows.Count - 1; i >= 0; i--)
        {
            if (_queues.Rows[i] is { Pending: 0, Dead: 0 })
            {
                _queues.Rows.RemoveAt(i);
            }
        }

        if (_queues.Rows.Count == 0)
        {
            tables.Store.Delete(Key);
        }
        else
        {
            tables.Put(Key, _queues);
        }
    }

    /// <summary>Buckets must not overlap, since an item that leaves finds its own by its time.</summary>
    private static void Append(IList<AgeBucket> ages, AgeBucket bucket)
    {
        if (ages is [.., var last] && last.Through >= bucket.From)
        {
            last.Through = Math.Max(last.Through, bucket.Through);
            last.Items += bucket.Items;
        }
        else
        {
            ages.Add(bucket);
        }
    }

    /// <summary>Merges the two neighbours whose span is smallest in proportion to their age.</summary>
    private static void MergeClosest(IList<AgeBucket> ages)
    {
        ulong newest = ages[^1].Through;
        int first = Enumerable.Range(0, ages.Count - 1)
            .MinBy(place => (ages[place + 1].Through - ages[place].From) * 1024 / (newest - ages[place + 1].Through + 1));
        ages[first].Through = ages[first + 1].Through;
        ages[first].Items += ages[first + 1].Items;
        ages.RemoveAt(first + 1);
    }
}
