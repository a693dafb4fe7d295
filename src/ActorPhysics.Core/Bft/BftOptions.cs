using ActorPhysics.Core.Time;

namespace ActorPhysics.Core.Bft;

/// <summary>The same on every member.</summary>
internal sealed record BftOptions
{
    /// <summary>A client's batch is at most this large, unless it is a single operation.</summary>
    public const int ClientBatchBytes = 48 * 1024;

    /// <summary>A member trusts no other clock. This leaves room for two clocks at opposite ends of the bound, and for a block's delay.</summary>
    public const ulong MaxClockSkewMs = 3 * ClockSkew.MaxMs;
    public const ulong RequestLifetimeMs = 5 * 60_000;

    /// <summary>Timeouts count ticks, so a member that was paused does not blame the leader.</summary>
    public TimeSpan Tick { get; init; } = TimeSpan.FromMilliseconds(100);

    public int TimeoutTicks { get; init; } = 12;

    public int MaxRequestBytes { get; init; } = 1024 * 1024;

    /// <summary>Of a block, and of the blocks in one message. One item alone may be larger.</summary>
    public int BatchBytes { get; init; } = 512 * 1024;

    public long MaxPoolBytes { get; init; } = 64 * 1024 * 1024;

    public long CheckpointBytes { get; init; } = 64 * 1024 * 1024;

    public long CheckpointBlocks { get; init; } = long.MaxValue;

    public int ChunkBytes { get; init; } = 256 * 1024;

    /// <summary>Decoding multiplies the memory of a crafted message, so a larger one is dropped unread.</summary>
    public int MaxMessageBytes => Math.Max(MaxRequestBytes, Math.Max(BatchBytes, ChunkBytes)) + (32 * 1024);

    public static bool AreWithin(ulong milliseconds, LogTime a, LogTime b) => Math.Max(a.MillisecondsSince(b), b.MillisecondsSince(a)) <= milliseconds;

    /// <summary>The first item, and as many more as fit into a batch.</summary>
    public T[] TakeBatch<T>(IEnumerable<T> items, Func<T, long> sizeOf)
    {
        long bytes = 0;
        return [.. items.TakeWhile((item, position) => (bytes += sizeOf(item)) <= BatchBytes || position == 0)];
    }
}
