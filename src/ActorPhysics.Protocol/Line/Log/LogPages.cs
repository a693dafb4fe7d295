using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Records;

namespace ActorPhysics.Protocol.Line.Log;

/// <summary>
/// The page table of a <see cref="HistoryLog"/>, and those entries of evicted pages that are in memory. See docs/design/log-cache.md.
/// Invariant: the pages cover the log in order, and the evicted ones come first.
/// </summary>
/// <param name="pageBytes">A page ends with the record that brings it to this much memory.</param>
/// <param name="isPinned">Which commands stay in memory. Entries of other kinds always do.</param>
internal sealed class LogPages(int pageBytes, Func<CommandEntry, bool> isPinned)
{
    /// <summary>The memory of an entry beyond its <see cref="LogEntry.SizeBytes"/>.</summary>
    public const int EntryOverheadBytes = 80;

    private readonly List<LogPage> _pages = [];
    private readonly List<LogEntry> _pinned = [];
    private readonly List<(LogPage Page, LogEntry[] Entries)> _loaded = [];
    private int _evicted;

    /// <summary>Zero if no page is evicted.</summary>
    public LogIndex EvictedThrough { get; private set; }

    public long EvictedBytes { get; private set; }

    /// <summary>How many pages are not evicted.</summary>
    public int CachedCount => _pages.Count - _evicted;

    /// <summary>The next page to evict.</summary>
    public LogPage OldestCached => _pages[_evicted];

    public void Add(LogEntry entry, RecordNumber record)
    {
        LogIndex index = entry.Position.Index;
        if (CachedCount > 0 && _pages[^1] is var last && (last.LastRecord == record || last.Bytes + ((long)last.Count * EntryOverheadBytes) < pageBytes))
        {
            _pages[^1] = last with { Last = index, LastRecord = record, Bytes = last.Bytes + entry.SizeBytes };
        }
        else
        {
            _pages.Add(new LogPage(index, index, record, record, entry.SizeBytes));
        }
    }

    /// <summary>Takes over the entries of <see cref="OldestCached"/>. They stay loaded until <see cref="UnloadExcept"/>, since a reader may be among them.</summary>
    public void Evict(LogEntry[] entries)
    {
        LogPage page = OldestCached with { Bytes = entries.Sum(static entry => (long)entry.SizeBytes) };
        _pages[_evicted++] = page;
        (EvictedThrough, EvictedBytes) = (page.Last, EvictedBytes + page.Bytes);
        _pinned.AddRange(entries.Where(entry => entry is not CommandEntry commands || isPinned(commands)));
        Load(page, entries);
    }

    /// <summary>The evicted page that contains an index, if there is one.</summary>
    public LogPage? EvictedAt(LogIndex index) =>
        _evicted > 0 && index <= EvictedThrough && index >= _pages[0].First ? _pages[CountBelow(_pages, index, static page => page.Last)] : null;

    public bool IsLoaded(LogPage page) => _loaded.Exists(loaded => loaded.Page == page);

    public void Load(LogPage page, LogEntry[] entries) => _loaded.Add((page, entries));

    public void UnloadExcept(IReadOnlyCollection<LogPage> wanted)
    {
        for (int i = _loaded.Count - 1; i >= 0; i--)
        {
            if (!wanted.Contains(_loaded[i].Page))
            {
                _loaded.RemoveAt(i);
            }
        }
    }

    /// <summary>An entry of an evicted page, if it is pinned or loaded.</summary>
    public LogEntry? Find(LogIndex index)
    {
        if (PinnedFrom(index) is { } pinned && pinned.Position.Index == index)
        {
            return pinned;
        }

        foreach ((LogPage page, LogEntry[] entries) in _loaded)
        {
            if (page.Contains(index))
            {
                return entries[index.DistanceFrom(page.First)];
            }
        }

        return null;
    }

    /// <summary>The first pinned entry at or above an index.</summary>
    public LogEntry? PinnedFrom(LogIndex index) => CountBelow(_pinned, index, static entry => entry.Position.Index) is var at && at < _pinned.Count ? _pinned[at] : null;

    public void ReplaceFirstPinned(LogEntry entry) => _pinned[0] = entry;

    /// <summary>Forgets the entries outside a range, which may be empty.</summary>
    public void CutTo(LogIndex first, LogIndex last)
    {
        _pages.RemoveAll(page => first > last || page.Last < first || page.First > last);
        _pinned.RemoveAll(entry => entry.Position.Index < first || entry.Position.Index > last);
        _loaded.RemoveAll(loaded => loaded.Page.First < first || loaded.Page.Last > last);
        if (_pages.Count > 0)
        {
            _pages[0] = _pages[0].CutTo(first, last);
            _pages[^1] = _pages[^1].CutTo(first, last);
        }

        _evicted = CountBelow(_pages, EvictedThrough.Next, static page => page.First);
        EvictedThrough = _evicted == 0 ? LogIndex.Zero : _pages[_evicted - 1].Last;
        EvictedBytes = _pages.Take(_evicted).Sum(static page => page.Bytes);
    }

    public LogPages Fork()
    {
        var fork = new LogPages(pageBytes, isPinned) { _evicted = _evicted, EvictedThrough = EvictedThrough, EvictedBytes = EvictedBytes };
        fork._pages.AddRange(_pages);
        fork._pinned.AddRange(_pinned);
        fork._loaded.AddRange(_loaded);
        return fork;
    }

    private static int CountBelow<T>(List<T> sorted, LogIndex index, Func<T, LogIndex> indexOf)
    {
        (int low, int high) = (0, sorted.Count);
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            (low, high) = indexOf(sorted[middle]) < index ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}
