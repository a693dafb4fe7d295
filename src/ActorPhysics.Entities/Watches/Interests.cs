using ActorPhysics.Client.Streams;
using Google.Protobuf;

namespace ActorPhysics.Entities.Watches;

/// <param name="QuietThrough">The feed has nothing for the watch between the end of its last pass and this offset.</param>
internal readonly record struct Wakeup(FeedOffset QuietThrough, bool HasNotifierEnded);

/// <summary>A watch's wish to hear of the next change of one entity, or of any whose key begins so.</summary>
internal sealed class Interest(ByteString key, bool isPrefix)
{
    private readonly TaskCompletionSource<Wakeup> _woken = new();

    public ByteString Key => key;

    public bool IsPrefix => isPrefix;

    public Task<Wakeup> Woken => _woken.Task;

    public void Wake(Wakeup wakeup) => _woken.SetResult(wakeup);
}

/// <summary>The interests that wait, arranged so that a change costs the same however many there are. Each is taken once.</summary>
internal sealed class Interests
{
    private readonly Dictionary<(ByteString Key, bool IsPrefix), HashSet<Interest>> _byKey = [];

    // How many prefixes have each length.
    private readonly SortedDictionary<int, int> _prefixLengths = [];

    public bool IsEmpty => _byKey.Count == 0;

    public Interest Add(ByteString key, bool isPrefix)
    {
        var interest = new Interest(key, isPrefix);
        if (!_byKey.TryGetValue((key, isPrefix), out HashSet<Interest>? same))
        {
            same = [];
            _byKey.Add((key, isPrefix), same);
            if (isPrefix)
            {
                _prefixLengths[key.Length] = _prefixLengths.GetValueOrDefault(key.Length) + 1;
            }
        }

        same.Add(interest);
        return interest;
    }

    public void Remove(Interest interest)
    {
        if (_byKey.TryGetValue((interest.Key, interest.IsPrefix), out HashSet<Interest>? same) && same.Remove(interest) && same.Count == 0)
        {
            List<Interest>? none = null;
            Take(interest.Key, interest.IsPrefix, ref none);
        }
    }

    /// <summary>Removes those that a change of the entity concerns. Null if there are none.</summary>
    public List<Interest>? Take(ByteString entity)
    {
        List<Interest>? taken = null;
        Take(entity, isPrefix: false, ref taken);
        foreach (int length in _prefixLengths.Count == 0 ? [] : _prefixLengths.Keys.Where(each => each <= entity.Length).ToArray())
        {
            Take(UnsafeByteOperations.UnsafeWrap(entity.Memory[..length]), isPrefix: true, ref taken);
        }

        return taken;
    }

    public List<Interest> TakeAll()
    {
        List<Interest> all = [.. _byKey.Values.SelectMany(same => same)];
        _byKey.Clear();
        _prefixLengths.Clear();
        return all;
    }

    private void Take(ByteString key, bool isPrefix, ref List<Interest>? taken)
    {
        if (!_byKey.Remove((key, isPrefix), out HashSet<Interest>? same))
        {
            return;
        }

        (taken ??= []).AddRange(same);
        if (isPrefix && --_prefixLengths[key.Length] == 0)
        {
            _prefixLengths.Remove(key.Length);
        }
    }
}
