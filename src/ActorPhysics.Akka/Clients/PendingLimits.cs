using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Akka.Clients;

/// <summary>Bounds the pending operations of each group, so that a group without a quorum leaves room for the others. Thread-safe.</summary>
internal sealed class PendingLimits
{
    public const int MaxOperations = 65_536;
    public const long MaxBytes = 128L * 1024 * 1024;

    private readonly Lock _gate = new();
    private readonly Dictionary<GroupId, (int Operations, long Bytes)> _pending = [];

    public bool TryAdd(GroupId group, int payloadBytes)
    {
        lock (_gate)
        {
            (int operations, long bytes) = _pending.GetValueOrDefault(group);
            if (operations >= MaxOperations || bytes >= MaxBytes)
            {
                return false;
            }

            _pending[group] = (operations + 1, bytes + payloadBytes);
            return true;
        }
    }

    public void Remove(GroupId group, int payloadBytes)
    {
        lock (_gate)
        {
            if (_pending.Remove(group, out (int Operations, long Bytes) pending) && pending.Operations > 1)
            {
                _pending.Add(group, (pending.Operations - 1, pending.Bytes - payloadBytes));
            }
        }
    }
}
