using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>
/// Reads the lanes of one queue that are in one state, in the order of their ranks. It goes back only to a key that was added behind it, so no scan
/// passes the deleted keys that the store has yet to compact away.
/// </summary>
internal sealed class IndexReader(string queue, LaneState state)
{
    private const int PageKeys = 64;

    private readonly Queue<byte[]> _page = new();

    // Where the next page begins. Null if no key follows the page.
    private byte[]? _from = OwedKeys.IndexPrefix(queue, state);

    /// <summary>Whether it has stopped among the rows that a split or merge hides, and reads no more until <see cref="Resume"/>.</summary>
    public bool IsPaused { get; private set; }

    public void Resume() => IsPaused = false;

    /// <summary>The first key that was not taken yet; null if none is at hand. Its row may have been deleted since.</summary>
    public byte[]? Peek(EntityTables tables)
    {
        if (tables.Lanes.TakeLowestAdded(queue, state) is { } added)
        {
            GoBackTo(added);
        }

        if (_page.Count == 0 && _from is not null && !IsPaused)
        {
            ReadPage(tables, _from);
        }

        return _page.TryPeek(out byte[]? first) ? first : null;
    }

    public void Take() => _page.Dequeue();

    /// <summary>Makes sure that this key, and all that follow it, will be read.</summary>
    public void GoBackTo(byte[] key)
    {
        if (_from is not null && key.AsSpan().SequenceCompareTo(_from) >= 0)
        {
            return;
        }

        _from = _page.TryPeek(out byte[]? first) && first.AsSpan().SequenceCompareTo(key) < 0 ? first : key;
        _page.Clear();
    }

    private void ReadPage(EntityTables tables, byte[] from)
    {
        StoreCursor cursor = tables.Store.Scan(from, OwedKeys.IndexEnd(queue, state));
        while (_page.Count < PageKeys && cursor.MoveNextOrPause())
        {
            if (cursor.IsPaused)
            {
                IsPaused = true;
                break;
            }

            _page.Enqueue(cursor.Key.ToArray());
        }

        _from = _page.Count == PageKeys || IsPaused ? [.. cursor.Key, 0] : null;
    }
}
