using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Stores;

namespace ActorPhysics.Nodes.Replicas.Capacity;

/// <summary>
/// Has a store rewritten if its files stay large after its state has shrunk. RocksDB counts deleted keys and not their bytes, so it overlooks a few large
/// values among many keys, and values that were replaced by small ones.
/// </summary>
internal sealed class DiskReclaimer
{
    private const long MinWasteBytes = 4 * 1024 * 1024;

    // A fork keeps the values that it can read. The pauses double, so the attempts outlast RocksDB's own delay of an hour for such values.
    private const int MaxAttempts = 10;

    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(10);

    private int _attempts;
    private MonotonicTime _notBefore;

    /// <summary>Null while none is under way.</summary>
    public Task? Rewrite { get; private set; }

    /// <summary>Whether <see cref="Review"/> has more to do.</summary>
    public bool IsActive { get; private set; }

    public void OnShrunk(MonotonicTime now) => (IsActive, _attempts, _notBefore) = (true, 0, now);

    /// <summary>Returns true when a rewrite has ended. New checkpoints must then replace the kept ones.</summary>
    /// <param name="roomBytes">How much a rewrite may write.</param>
    public bool Review(StateDatabase database, long roomBytes, MonotonicTime now)
    {
        if (Rewrite is { IsCompleted: true })
        {
            Rewrite = null;
            return true;
        }

        if (Rewrite is null && now >= _notBefore)
        {
            // A rewrite is worth it only if it frees more than it writes.
            long live = database.LiveBytes;
            IsActive = _attempts < MaxAttempts && database.FileBytes - live >= Math.Max(MinWasteBytes, live);
            Rewrite = IsActive && live <= roomBytes ? database.RewriteAsync() : null;
            _notBefore = now + (FirstPause * (1 << _attempts++));
        }

        return false;
    }
}
