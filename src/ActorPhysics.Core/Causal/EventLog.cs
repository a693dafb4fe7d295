using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Causal;

/// <summary>The retained events in the order of their delivery, which is a causal order.</summary>
internal sealed class EventLog
{
    private readonly Queue<Entry> _all = new();
    private readonly Dictionary<Dot, Entry> _byId = [];
    private long _added;

    public int Count => _all.Count;

    public long Bytes { get; private set; }

    public IEnumerable<CausalEvent> Events => _all.Select(entry => entry.Event);

    public bool Contains(Dot id) => _byId.ContainsKey(id);

    public void Add(CausalEvent added)
    {
        var entry = new Entry(added, ++_added);
        _all.Enqueue(entry);
        _byId.Add(added.Id, entry);
        Bytes += added.Bytes;
    }

    /// <summary>Drops the oldest events while the log is larger than <paramref name="bytes"/> and <paramref name="within"/> covers them.</summary>
    public void Shrink(long bytes, VersionVector within)
    {
        while (Bytes > bytes && within.Covers(_all.Peek().Event.Id))
        {
            CausalEvent oldest = _all.Dequeue().Event;
            _byId.Remove(oldest.Id);
            Bytes -= oldest.Bytes;
        }
    }

    /// <summary>A batch of the events from <paramref name="starts"/> through <paramref name="end"/>, in causal order.</summary>
    public List<CausalEvent> Read(IEnumerable<Dot> starts, VersionVector end, int bytes)
    {
        var next = new PriorityQueue<CausalEvent, long>();
        foreach (Dot start in starts)
        {
            Offer(start);
        }

        List<CausalEvent> batch = [];
        while (next.TryDequeue(out CausalEvent? oldest, out _) && ((bytes -= oldest.Bytes) >= 0 || batch.Count == 0))
        {
            batch.Add(oldest);
            Offer(oldest.Id with { Sequence = oldest.Id.Sequence + 1 });
        }

        return batch;

        void Offer(Dot id)
        {
            if (end.Covers(id) && _byId.TryGetValue(id, out Entry entry))
            {
                next.Enqueue(entry.Event, entry.Order);
            }
        }
    }

    private readonly record struct Entry(CausalEvent Event, long Order);
}
