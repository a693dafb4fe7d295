using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;

namespace ActorPhysics.Nodes.Replicas.Locks;

/// <summary>The holders of one key and those that wait for it.</summary>
internal sealed class KeyQueue(SpaceKey key)
{
    /// <summary>A shared key is drained after this time. Reads at followers wait for it to be free, and the leader does not know of them.</summary>
    public static readonly TimeSpan MaxSharing = TimeSpan.FromMilliseconds(200);

    private MonotonicTime _drainAt;

    // While the key drains, its youngest holder. Older adds still join: waiting for a younger transaction could be a deadlock.
    private TransactionId? _last;

    public List<LockRequest> Holders { get; } = [];

    /// <summary>Invariant: sorted by <see cref="LockRequest.Order"/>.</summary>
    public List<LockRequest> Waiters { get; } = [];

    public bool IsShared => Holders.Count > 0 && Holders[0].Shares(key);

    public void Hold(LockRequest request, MonotonicTime now)
    {
        Holders.Add(request);
        if (Holders.Count == 1)
        {
            (_drainAt, _last) = (now + MaxSharing, null);
        }
        else if (now >= _drainAt)
        {
            Drain();
        }
    }

    /// <summary>Makes new adds wait until the key has been free.</summary>
    public void Drain() => _last ??= IsShared ? Holders.Max(holder => holder.Part).Transaction : null;

    public bool IsClosedTo(LockRequest request) => Holders.Count > 0 && _last is { } last && last.IsOlderThan(request.Part.Transaction);

    /// <summary>Whether the request can join the holders without queueing.</summary>
    public bool IsOpenTo(LockRequest request) => request.Enters(key)
        ? !Holders.Concat(Waiters).Any(other => other.ConflictsWith(request, key))
        : Waiters.Count == 0 && IsShared && request.Shares(key) && !IsClosedTo(request);
}
