using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>The entities over which one client's transactions have lately collided. Thread-safe.</summary>
internal sealed class HotKeys(TimeProvider clock)
{
    private const int MaxKeys = 4096;

    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ByteString, (int Aborts, long At)> _keys = [];

    /// <summary>The simulator lowers it, because its few clients seldom collide.</summary>
    public int AbortsUntilHot { get; set; } = 3;

    public bool Contains(ByteString key)
    {
        lock (_keys)
        {
            return AbortsOf(key) >= AbortsUntilHot;
        }
    }

    /// <summary>An attempt that changed these entities was aborted. Nobody says over which of them.</summary>
    public void NoteAbort(IEnumerable<ByteString> changed)
    {
        lock (_keys)
        {
            if (_keys.Count >= MaxKeys)
            {
                _keys.Clear();
            }

            foreach (ByteString key in changed)
            {
                _keys[key] = (Math.Min(AbortsOf(key) + 1, AbortsUntilHot), clock.GetTimestamp());
            }
        }
    }

    /// <summary>Several transactions of one round have changed the entity, so they would have collided.</summary>
    public void KeepHot(ByteString key)
    {
        lock (_keys)
        {
            if (_keys.TryGetValue(key, out (int Aborts, long) known))
            {
                _keys[key] = (known.Aborts, clock.GetTimestamp());
            }
        }
    }

    private int AbortsOf(ByteString key) =>
        _keys.TryGetValue(key, out (int Aborts, long At) known) && clock.GetElapsedTime(known.At) < Memory ? known.Aborts : 0;
}
