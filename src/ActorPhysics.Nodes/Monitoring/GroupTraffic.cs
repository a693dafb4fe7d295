namespace ActorPhysics.Nodes.Monitoring;

/// <summary>Counts a replica's reads and keeps a moving average of sampled write latencies, for its status. Used on the loop.</summary>
internal sealed class GroupTraffic
{
    private const long SampleEveryMs = 20;
    private const double TimeConstantMs = 2000;

    private long _nextSampleMs;
    private long _recordedMs;

    public ulong Reads { get; set; }

    /// <summary>From arrival to result; zero before the first write.</summary>
    public TimeSpan WriteLatency { get; private set; }

    /// <summary>Whether to time the write that arrives now.</summary>
    public bool TrySample(long nowMs)
    {
        if (nowMs < _nextSampleMs)
        {
            return false;
        }

        _nextSampleMs = nowMs + SampleEveryMs;
        return true;
    }

    public void Record(TimeSpan latency, long nowMs)
    {
        double weight = WriteLatency == TimeSpan.Zero ? 1 : 1 - Math.Exp(-Math.Max(nowMs - _recordedMs, SampleEveryMs) / TimeConstantMs);
        WriteLatency += (latency - WriteLatency) * weight;
        _recordedMs = nowMs;
    }
}
