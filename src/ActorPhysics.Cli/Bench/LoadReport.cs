using System.Collections.Immutable;
using HdrHistogram;

namespace ActorPhysics.Cli.Bench;

/// <summary>A point of the distribution: so many requests took at most so long.</summary>
internal readonly record struct PercentilePoint(double Percentile, double Ms, long Count);

/// <summary>The latencies of one kind of operation, in milliseconds.</summary>
internal sealed record LatencyReport(string Operation, long Requests, double MeanMs, double P50Ms, double P90Ms, double P99Ms, double P999Ms, double P9999Ms, double MaxMs)
{
    private const double NsPerMs = 1_000_000;

    public static LatencyReport Of(string operation, HistogramBase latencies) => new(
        operation, latencies.TotalCount, latencies.TotalCount == 0 ? 0 : latencies.GetMean() / NsPerMs,
        At(latencies, 50), At(latencies, 90), At(latencies, 99), At(latencies, 99.9), At(latencies, 99.99), At(latencies, 100));

    private static double At(HistogramBase latencies, double percentile) =>
        latencies.TotalCount == 0 ? 0 : latencies.GetValueAtPercentile(percentile) / NsPerMs;

    /// <summary>The distribution in steps that halve the distance to 100 %, as HdrHistogram prints it.</summary>
    public static ImmutableArray<PercentilePoint> Distribution(HistogramBase latencies) => latencies.TotalCount == 0
        ? []
        : [.. latencies.Percentiles(5).Select(point => new PercentilePoint(point.PercentileLevelIteratedTo, point.ValueIteratedTo / NsPerMs, point.TotalCountToThisValue))];
}

/// <summary>A time in which nobody got an answer, and when it ended, in milliseconds since 1970.</summary>
internal readonly record struct PauseReport(double EndedAtUnixMs, double Ms);

/// <summary>What was measured.</summary>
/// <param name="Offered">Requests due per second; null in a closed loop.</param>
/// <param name="Operations">Answers that came in time.</param>
/// <param name="PerSecond">Those, per second.</param>
/// <param name="Refused">Requests that the cluster refused for overload.</param>
/// <param name="Unsent">Requests that were due and found no client free before the end; their latencies are counted as what they had waited by then.</param>
/// <param name="Errors">Requests that failed otherwise.</param>
/// <param name="LoaderCpuSeconds">What the load generator itself took of the processors.</param>
/// <param name="LongestPauseMs">The longest time in which nobody got an answer.</param>
/// <param name="Pauses">The hundred longest of those times, the longest first.</param>
/// <param name="Latency">Of all operations, from when each was due to after its await.</param>
/// <param name="PerOperation">By kind.</param>
internal sealed record LoadReport(
    string Workload, int Clients, int Connections, double? Offered, double Seconds, long Operations, double PerSecond, long Refused, long Unsent, long Errors, string? FirstError,
    double LoaderCpuSeconds, double LongestPauseMs, ImmutableArray<PauseReport> Pauses, LatencyReport Latency, ImmutableArray<LatencyReport> PerOperation, ImmutableArray<PercentilePoint> Percentiles)
{
    /// <summary>What is wrong with the cluster's state in the end; null when nothing is.</summary>
    public string? Wrong { get; init; }

    public static LoadReport Of(LoadPlan plan, IBenchWorkload workload, int connections, LoadMeter meter, TimeSpan processorTime)
    {
        double seconds = plan.Duration.TotalSeconds;
        HistogramBase all = meter.LatencyOfAll();
        ImmutableArray<PauseReport> pauses =
            [.. meter.Pauses().Select(pause => new PauseReport((pause.Ended - DateTimeOffset.UnixEpoch).TotalMilliseconds, pause.Lasted.TotalMilliseconds))];
        return new LoadReport(
            workload.Name, plan.Clients, connections, plan.PerSecond, seconds, meter.Answered, meter.Answered / seconds, meter.Refused, meter.Unsent, meter.Failed, meter.FirstError,
            processorTime.TotalSeconds, pauses[0].Ms, pauses, LatencyReport.Of("all", all),
            [.. workload.Operations.Select((operation, kind) => LatencyReport.Of(operation, meter.LatencyOf(kind))).Where(latency => latency.Requests > 0)],
            LatencyReport.Distribution(all));
    }
}
