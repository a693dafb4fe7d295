using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace ActorPhysics.Hosting.Monitoring;

/// <summary>Measures the calls of a node's entities by type and request. The caller passes only names that the build declares. Thread-safe.</summary>
internal sealed class EntityMetrics(Meter meter, InstrumentAdvice<double> seconds)
{
    private static readonly InstrumentAdvice<double> Bytes =
        new() { HistogramBucketBoundaries = [256, 1024, 4096, 16_384, 65_536, 131_072, 262_144] };

    private readonly Histogram<double> _calls = meter.CreateHistogram(
        "actorphysics.entity.call.duration", "s", "From a call's arrival until its outcome is committed or confirmed.", tags: null, seconds);

    private readonly Histogram<double> _sizes = meter.CreateHistogram(
        "actorphysics.entity.state.size", "By", "The size of an entity's state after each change.", tags: null, Bytes);

    private readonly Counter<long> _conflicts = meter.CreateCounter<long>(
        "actorphysics.entity.conflicts", "{conflict}", "Calls and transactions that ran again because another change came first.");

    public bool IsObserved => _calls.Enabled || _sizes.Enabled || _conflicts.Enabled;

    public void CallEnded(string type, string request, string cause, string outcome, TimeSpan duration) =>
        _calls.Record(duration.TotalSeconds, new TagList { { "type", type }, { "request", request }, { "cause", cause }, { "outcome", outcome } });

    public void StateChanged(string type, string request, int bytes) => _sizes.Record(bytes, new("type", type), new("request", request));

    public void Conflicted(string type, string request) => _conflicts.Add(1, new("type", type), new("request", request));
}
