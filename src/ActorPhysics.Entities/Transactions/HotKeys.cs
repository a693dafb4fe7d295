using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>The entities over which one client's transactions have lately collided. Thread-safe.</summary>
internal sealed class HotKeys(TimeProvider clock)
{
    private const int MaxKeys = 4096;

    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ByteString, (int Aborts, long At, bool CanYield)> _keys = [];

    /// <summary>The simulator lowers it, because its few clients seldom collide.</summary>
    public int AbortsUntilHot { get; set; } = 3;

    public bool Contains(ByteString key)
    {
        lock (_keys)
        {
            return AbortsOf(key) >= AbortsUntilHot;
        }
    }

    /// <inheritdoc cref="EntityCopy.CanYield"/>
    public bool CanYield(ByteString key)
    {
        lock (_keys)
        {
            return _keys.GetValueOrDefault(key).CanYield;
        }
    }

    /// <summary>An attempt that changed these entities was aborted. Nobody says over which of them.</summary>
    public void NoteAbort(IEnumerable<EntityCopy> changed)
    {
        lock (_keys)
        {
            if (_keys.Count >= MaxKeys)
            {
                _keys.Clear();
            }

            foreach (EntityCopy copy in changed)
            {
                int aborts = Math.Min(AbortsOf(copy.Key) + 1, AbortsUntilHot);
                _keys[copy.Key] = (aborts, clock.GetTimestamp(), copy.CanYield);
            }
        }
    }

    /// <summary>Several transactions of one round have changed the entity, so they would have collided.</summary>
    public void KeepHot(ByteString key)
    {
        lock (_keys)
        {
            if (_keys.TryGetValue(key, out (int Aborts, long, bool CanYield) known))
            {
                _keys[key] = (known.Aborts, clock.GetTimestamp(), known.CanYield);
            }
        }
    }

    private int AbortsOf(ByteString key) =>
        _keys.TryGetValue(key, out (int Aborts, long At, bool) known)
        && clock.GetElapsedTime(known.At) < Memory ? known.Aborts : 0;
}
