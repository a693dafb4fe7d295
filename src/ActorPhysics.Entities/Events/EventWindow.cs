using ActorPhysics.Client.Streams;

namespace ActorPhysics.Entities.Events;

/// <summary>The events after a projection's position in <see cref="EventOrder"/>, and the cuts between them at which it can commit.</summary>
/// <param name="first">The first page after the position's offset. It is not empty.</param>
/// <param name="readMore">Returns nothing only at the end of all that is committed.</param>
internal sealed class EventWindow(ProjectionPosition start, List<StoredEvent> first, Func<FeedOffset, Task<List<StoredEvent>>> readMore)
{
    private const int MaxEvents = 10_000;
    private const long MaxBytes = 64 * 1024 * 1024;

    private readonly List<StoredEvent> _feed = [.. first];

    // From an event's index in the feed to its index in Events.
    private readonly Dictionary<int, int> _places = [];
    private readonly List<int> _cuts = [];
    private int _count = first.Count;
    private long _bytes;

    public List<StoredEvent> Events { get; } = [];

    /// <summary>Whether this many events have each of their transactions whole.</summary>
    public bool IsCut(int count) => _cuts.BinarySearch(count) >= 0;

    /// <summary>0 if there is none.</summary>
    public int LastCutWithin(int count) => _cuts.FindLast(cut => cut <= count);

    public int FirstCutAfter(int index) => _cuts.Find(cut => cut > index);

    public ProjectionPosition PositionAt(int cut)
    {
        int[] applied = [.. Enumerable.Range(0, _feed.Count).Where(index => IsApplied(index, cut))];
        Dictionary<ulong, long> ahead = new(start.Ahead);
        FeedOffset offset = start.Offset;
        foreach ((int rank, int index) in applied.Index())
        {
            StoredEvent stored = _feed[index];
            bool isBeforeFirstGap = rank == index;
            offset = isBeforeFirstGap ? stored.After : offset;
            ahead[stored.KeyHash] = Math.Max(stored.Row.Number, ahead.GetValueOrDefault(stored.KeyHash));
            if (isBeforeFirstGap && ahead[stored.KeyHash] == stored.Row.Number)
            {
                ahead.Remove(stored.KeyHash);
            }
        }

        return new ProjectionPosition(offset.With(_feed[applied[^1]].After.History), ahead);
    }

    /// <summary>Adds events up to a further cut. False at the end of the feed, and once the window is full.</summary>
    public async Task<bool> TryExtendAsync()
    {
        while (!TryOrder(forgiven: 0))
        {
            if (_count >= MaxEvents || _bytes >= MaxBytes)
            {
                // What is missing for so long was erased, or was applied by an earlier release. The later transactions may still complete.
                return Events is [] && (TryOrder(_feed.Count / 2) || TryOrder(_feed.Count));
            }

            List<StoredEvent> page = await readMore(_feed[^1].After).ConfigureAwait(false);
            if (page is [])
            {
                return TryOrder(_feed.Count);
            }

            _feed.AddRange(page);
            foreach (StoredEvent stored in page.Where(each => !start.HasApplied(each)))
            {
                _count++;
                _bytes += stored.Row.CalculateSize();
            }
        }

        return true;
    }

    private bool IsApplied(int index, int cut) => start.HasApplied(_feed[index]) || _places.GetValueOrDefault(index, cut) < cut;

    private bool TryOrder(int forgiven)
    {
        List<int[]> groups = new EventOrder(_feed, index => IsApplied(index, Events.Count)).Sort(forgiven);
        foreach (int[] group in groups)
        {
            foreach (int index in group)
            {
                _places.Add(index, Events.Count);
                Events.Add(_feed[index]);
            }

            _cuts.Add(Events.Count);
        }

        return groups.Count > 0;
    }
}
