using ActorPhysics.Machines.Stores;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>Walks a range of a <see cref="StateStore"/> in ascending order. Call <see cref="MoveNext"/> before each entry.</summary>
public sealed class StoreCursor
{
    private const int FirstPageEntries = 4;
    private const int MaxPageEntries = 1024;
    private const int HiddenRowsPerJump = 64;
    private const int HiddenRowsPerPause = 1024;

    private readonly StateStore _store;
    private readonly long _revision;
    private readonly byte[] _to;
    private readonly CowTree<Change> _changes;
    private readonly HiddenRows? _hidden;
    private readonly List<StoreEntry> _page = [];

    private CowTreeCursor<Change> _recent;
    private bool _hasRecent;

    // Null once the last page is read. Reading in pages leaves no native iterator to dispose.
    private IStoreView? _disk;
    private byte[] _nextPageKey;
    private int _pageEntries;
    private int _laterPageEntries = 8 * FirstPageEntries;
    private int _place = -1;

    // The current entry is the recent one (below 0), the one from disk (above 0), or a recent one that hides it (0).
    private int _order;
    private int _hiddenPassed;

    internal StoreCursor(
        StateStore store,
        CowTree<Change> recent,
        IStoreView? disk,
        ReadOnlySpan<byte> from,
        ReadOnlySpan<byte> to,
        HiddenRows? hidden,
        int expectedRows = 0)
    {
        (_store, _revision, _disk, _to) = (store, store.Revision, disk, hidden?.EndOfScan(to) ?? to.ToArray());
        _hidden = hidden;
        _changes = recent;
        _pageEntries = Math.Min(FirstPageEntries + expectedRows, MaxPageEntries);
        _recent = recent.Scan(from);
        _nextPageKey = disk is null ? [] : from.ToArray();
    }

    public ReadOnlySpan<byte> Key => _order <= 0 ? _recent.Key : _page[_place].Key;

    public ReadOnlySpan<byte> Value => _order <= 0 ? _recent.Value.Value : _page[_place].Value;

    /// <summary>Whether <see cref="MoveNextOrPause"/> has stopped at a hidden row, whose key says how far the scan has come.</summary>
    internal bool IsPaused { get; private set; }

    /// <exception cref="InvalidOperationException">The store was changed since the scan began.</exception>
    public bool MoveNext() => _hidden is null ? MoveToAnyRow() : PassHidden(_hidden, mayPause: false);

    /// <summary>As <see cref="MoveNext"/>, but it also stops whenever it has passed many hidden rows. That must decide no state.</summary>
    internal bool MoveNextOrPause() => _hidden is null ? MoveToAnyRow() : PassHidden(_hidden, mayPause: true);

    private bool PassHidden(HiddenRows hidden, bool mayPause)
    {
        IsPaused = false;
        for (int run = 1; MoveToAnyRow(); run++)
        {
            if (!hidden.Contains(Key))
            {
                return true;
            }

            if (mayPause && ++_hiddenPassed % HiddenRowsPerPause == 0)
            {
                IsPaused = true;
                return true;
            }

            if (run % HiddenRowsPerJump == 0)
            {
                JumpTo(hidden.Layout.EndOfRun(Key));
            }
        }

        return false;
    }

    /// <summary>The next move goes to the first row from this key on, which lies ahead.</summary>
    private void JumpTo(byte[] key)
    {
        _recent = _changes.Scan(key);
        _order = 0;
        while (_place < _page.Count && key.AsSpan().SequenceCompareTo(_page[_place].Key) > 0)
        {
            _place++;
        }

        _place--;
        if (_to.Length > 0 && key.AsSpan().SequenceCompareTo(_to) >= 0)
        {
            _disk = null;
        }
        else if (key.AsSpan().SequenceCompareTo(_nextPageKey) > 0)
        {
            _nextPageKey = key;
        }
    }

    private bool MoveToAnyRow()
    {
        if (_store.Revision != _revision)
        {
            throw new InvalidOperationException("The store was changed during a scan. Scan a fork of it instead.");
        }

        do
        {
            if (_order <= 0)
            {
                _hasRecent = _recent.MoveNext() && (_to.Length == 0 || _recent.Key.SequenceCompareTo(_to) < 0);
            }

            if (_order >= 0 && ++_place >= _page.Count)
            {
                ReadPage();
            }

            bool hasStored = _place < _page.Count;
            if (!_hasRecent && !hasStored)
            {
                return false;
            }

            _store.RowsRead++;
            _order = !hasStored ? -1 : !_hasRecent ? 1 : _recent.Key.SequenceCompareTo(_page[_place].Key);
        }
        while (_order <= 0 && _recent.Value.Value is null);

        return true;
    }

    private void ReadPage()
    {
        _page.Clear();
        _place = 0;
        if (_disk is not null && _disk.Scan(_nextPageKey, _to, _pageEntries, _page))
        {
            _nextPageKey = [.. _page[^1].Key, 0];
            _pageEntries = _laterPageEntries;
            _laterPageEntries = Math.Min(8 * _pageEntries, MaxPageEntries);
        }
        else
        {
            _disk = null;
        }
    }
}
