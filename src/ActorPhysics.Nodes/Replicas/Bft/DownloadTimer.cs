namespace ActorPhysics.Nodes.Replicas.Bft;

/// <summary>Decides when to give up on a snapshot's source, which may be silent or send its chunks as slowly as it dares.</summary>
internal sealed class DownloadTimer(int timeoutTicks)
{
    private const int MaxDoublings = 12;

    // A source reads its whole snapshot before the first chunk, and may be writing another one.
    private const long BytesPerExtraTick = 1024 * 1024;

    private long _spareTicks;
    private long _remainingTicks;
    private int _doublings;

    public long TicksSinceChunk { get; private set; }

    public void Begin(long lengthBytes)
    {
        (TicksSinceChunk, _spareTicks) = (0, lengthBytes / BytesPerExtraTick);
        _remainingTicks = ((4L * timeoutTicks) + (2 * _spareTicks)) << _doublings;
    }

    public void OnChunk() => TicksSinceChunk = 0;

    public void OnCompleted() => _doublings = 0;

    /// <returns>Whether the source has had its time.</returns>
    public bool Tick()
    {
        if (--_remainingTicks < 0)
        {
            // The link may be slow for honest sources too, so the next one gets longer.
            _doublings = Math.Min(_doublings + 1, MaxDoublings);
            return true;
        }

        return ++TicksSinceChunk > 2 * timeoutTicks && --_spareTicks < 0;
    }
}
