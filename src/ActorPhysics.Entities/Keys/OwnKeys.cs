using Google.Protobuf;

namespace ActorPhysics.Entities.Keys;

/// <summary>Hashes of the steps with keys of their own: those of one run, and those in its list. Thread-safe.</summary>
internal sealed class OwnKeys
{
    private readonly Lock _gate = new();
    private readonly HashSet<ByteString> _used = [];
    private readonly HashSet<ByteString> _stored = [];
    private readonly List<ByteString> _unstored = [];

    /// <summary>Whether another run has made such a step, and this one has not.</summary>
    public bool IsAnyLeftOut
    {
        get
        {
            lock (_gate)
            {
                return !_stored.IsSubsetOf(_used);
            }
        }
    }

    public void Use(ByteString step)
    {
        lock (_gate)
        {
            if (_used.Add(step) && !_stored.Contains(step))
            {
                _unstored.Add(step);
            }
        }
    }

    public bool IsStored(ByteString step)
    {
        lock (_gate)
        {
            return _stored.Contains(step);
        }
    }

    public ByteString[] Unstored(int limit)
    {
        lock (_gate)
        {
            return [.. _unstored.Take(limit)];
        }
    }

    public void NoteStored(IEnumerable<ByteString> steps)
    {
        lock (_gate)
        {
            _stored.UnionWith(steps);
            _unstored.RemoveAll(_stored.Contains);
        }
    }
}
