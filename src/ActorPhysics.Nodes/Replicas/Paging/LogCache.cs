namespace ActorPhysics.Nodes.Replicas.Paging;

/// <summary>The memory that a node's replicas share for log entries. When it is full, the largest logs are asked to shrink. Thread-safe.</summary>
/// <param name="reader">Where evicted pages are read.</param>
internal sealed class LogCache(long capacityBytes, IBackgroundWorker reader)
{
    private const int MaxPageBytes = 256 * 1024;

    private readonly Lock _gate = new();
    private readonly List<Share> _shares = [];
    private long _usedBytes;
    private long _grownBytes;

    public IBackgroundWorker Reader => reader;

    public int PageBytes => (int)Math.Min(MaxPageBytes, capacityBytes / 4);

    public long UsedBytes => Volatile.Read(ref _usedBytes);

    /// <param name="shrinkTo">Asks the replica to shrink to so many bytes. Called on any thread.</param>
    public Share Join(Action<long> shrinkTo)
    {
        var share = new Share(shrinkTo);
        lock (_gate)
        {
            _shares.Add(share);
        }

        return share;
    }

    public void Leave(Share share)
    {
        Report(share, 0);
        lock (_gate)
        {
            _shares.Remove(share);
        }
    }

    /// <summary>Called by the share's replica only.</summary>
    public void Report(Share share, long bytes)
    {
        long growth = bytes - share.Bytes;
        if (growth == 0)
        {
            return;
        }

        share.Bytes = bytes;
        long used = Interlocked.Add(ref _usedBytes, growth);

        // Replicas take a moment to shrink, so they are not asked again at every append.
        if (growth > 0 && Interlocked.Add(ref _grownBytes, growth) > capacityBytes / 32 && used > capacityBytes)
        {
            Volatile.Write(ref _grownBytes, 0);
            ShrinkTo(capacityBytes - (capacityBytes / 16));
        }
    }

    /// <summary>Max-min fairness: small logs keep what they have, and the others split the rest equally.</summary>
    private void ShrinkTo(long roomBytes)
    {
        Share[] ascending;
        lock (_gate)
        {
            ascending = [.. _shares.OrderBy(share => share.Bytes)];
        }

        for (int i = 0; i < ascending.Length; i++)
        {
            (long bytes, long allowed) = (ascending[i].Bytes, roomBytes / (ascending.Length - i));
            roomBytes -= Math.Min(bytes, allowed);
            if (bytes > allowed)
            {
                ascending[i].ShrinkTo(allowed);
            }
        }
    }

    /// <summary>One replica's part of the cache.</summary>
    internal sealed class Share(Action<long> shrinkTo)
    {
        public Action<long> ShrinkTo => shrinkTo;

        public long Bytes { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }
    }
}
