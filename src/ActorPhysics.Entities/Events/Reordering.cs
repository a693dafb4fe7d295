using Google.Protobuf;

namespace ActorPhysics.Entities.Events;

/// <summary>
/// Looks for an order in which the tables accept a window's events. An event that fails waits, with the later ones of its entity, while those of
/// other entities go ahead. See docs/design/events.md.
/// </summary>
/// <param name="apply">Applies the event at an index. It leaves no trace if it fails.</param>
internal sealed class Reordering(EventWindow window, ProjectionTransaction sql, Func<int, Task<EventFailure?>> apply)
{
    private const int MaxRounds = 4;

    // Past this many failures in a round, waiting events are tried only once for each page.
    private const int EagerFailures = 1024;
    private const int MaxWaitingEntities = 1024;

    // The entity that has waited longest comes first.
    private readonly OrderedDictionary<ByteString, Queue<int>> _waiting = [];
    private readonly Dictionary<int, EventFailure> _lastFailures = [];
    private int _failures;
    private bool _isHopeless;

    public bool HasMetFailure => _lastFailures.Count > 0;

    /// <summary>Returns the cut through which it has applied all events, and the event that keeps it from going further.</summary>
    public async Task<(int Cut, EventFailure? Stuck)> RunAsync()
    {
        await sql.SaveAsync().ConfigureAwait(false);
        int clean = await RunRoundAsync(window.Events.Count, early: []).ConfigureAwait(false);
        if (_waiting.Count == 0)
        {
            return (clean, null);
        }

        // A later event may have taken a value for good which the waiting ones needed for a while. So those go first in the next round.
        EventFailure stuck = _lastFailures[_waiting.GetAt(0).Value.Peek()];
        HashSet<ByteString> early = [];
        int least = 0;
        for (int round = 1; round < MaxRounds && stuck.Index > 0 && !_isHopeless && !early.IsSupersetOf(_waiting.Keys); round++)
        {
            early.UnionWith(_waiting.Keys);
            least = Math.Max(least, _waiting.Values.Max(queue => queue.Peek()) + 1);
            int cut = await RunRoundAsync(least, early).ConfigureAwait(false);
            if (_waiting.Count == 0)
            {
                return (cut, null);
            }
        }

        clean = clean == 0 ? 0 : await RunRoundAsync(clean, early: []).ConfigureAwait(false);
        return (_waiting.Count == 0 ? clean : 0, stuck);
    }

    /// <summary>Applies at least so many events, and goes on until none waits. Returns the last cut at which none did.</summary>
    private async Task<int> RunRoundAsync(int least, HashSet<ByteString> early)
    {
        await sql.UndoAsync().ConfigureAwait(false);
        _waiting.Clear();
        _failures = 0;
        _isHopeless = false;
        int[] order = [.. Enumerable.Range(0, least).OrderBy(index => !early.Contains(window.Events[index].Key))];
        int clean = 0;
        for (int count = 1; clean < least && !_isHopeless; count++)
        {
            if (count > window.Events.Count && !await window.TryExtendAsync().ConfigureAwait(false))
            {
                break;
            }

            bool isApplied = await OfferAsync(count <= least ? order[count - 1] : count - 1).ConfigureAwait(false);
            if (_failures < EagerFailures ? isApplied : count == window.Events.Count)
            {
                await RetryWaitingAsync().ConfigureAwait(false);
            }

            clean = _waiting.Count == 0 && window.IsCut(count) ? count : clean;
        }

        return clean;
    }

    private async Task<bool> OfferAsync(int index)
    {
        ByteString key = window.Events[index].Key;
        if (!_waiting.ContainsKey(key) && await TryApplyAsync(index).ConfigureAwait(false))
        {
            return true;
        }

        _waiting.TryAdd(key, []);
        _waiting[key].Enqueue(index);
        _isHopeless |= _waiting.Count > MaxWaitingEntities;
        return false;
    }

    private async Task RetryWaitingAsync()
    {
        for (bool hasMoved = true; hasMoved && !_isHopeless;)
        {
            hasMoved = false;
            foreach ((ByteString key, Queue<int> queue) in _waiting.ToArray())
            {
                while (queue.TryPeek(out int index) && await TryApplyAsync(index).ConfigureAwait(false))
                {
                    queue.Dequeue();
                    hasMoved = true;
                }

                if (queue.Count == 0)
                {
                    _waiting.Remove(key);
                }

                // The oldest get the first claim to what has become free.
                if (hasMoved && _failures < EagerFailures)
                {
                    break;
                }
            }
        }
    }

    private async Task<bool> TryApplyAsync(int index)
    {
        if (await apply(index).ConfigureAwait(false) is not { } failure)
        {
            return true;
        }

        _lastFailures[index] = failure;
        _failures++;

        // Such an event must not hide that an older one can still get through.
        bool isOldest = _waiting.Count == 0 || _waiting.GetAt(0).Value.Peek() == index;
        _isHopeless |= isOldest && !failure.MayDependOnOrder;
        return false;
    }
}
