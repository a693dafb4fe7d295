using System.Diagnostics.Metrics;

namespace ActorPhysics.Actors.Replicas;

/// <summary>Times a node's journal writes, and tells a slow disk from a single stall. Called from any thread.</summary>
internal sealed class JournalLatency(TimeProvider time, Histogram<double>? histogram)
{
    private const int MinSlowWrites = 4;
    private static readonly TimeSpan Slow = TimeSpan.FromMilliseconds(150);
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();

    // The slow writes since the last fast one.
    private (int Count, TimeSpan Fastest, long EndedAt) _streak;

    public long Now => time.GetTimestamp();

    /// <summary>The fastest of the recent writes if all were slow, or zero.</summary>
    public TimeSpan SlowWrite
    {
        get
        {
            lock (_gate)
            {
                return _streak.Count >= MinSlowWrites && time.GetElapsedTime(_streak.EndedAt) < MaxAge ? _streak.Fastest : TimeSpan.Zero;
            }
        }
    }

    /// <summary>A write that began at this <see cref="Now"/> is durable.</summary>
    public void Record(long startedAt)
    {
        long now = Now;
        TimeSpan took = time.GetElapsedTime(startedAt, now);
        histogram?.Record(took.TotalSeconds);
        lock (_gate)
        {
            if (took < Slow)
            {
                _streak = default;
            }
            else if (startedAt >= _streak.EndedAt)
            {
                // Overlapping writes count once: one stall delays those of all groups.
                _streak = (_streak.Count + 1, _streak.Count == 0 || took < _streak.Fastest ? took : _streak.Fastest, now);
            }
        }
    }
}
