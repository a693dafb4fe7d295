using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Events;

/// <summary>The named consumers of one client, for the metrics and the dashboard. Thread-safe.</summary>
internal sealed class RunningConsumers
{
    private readonly ConcurrentDictionary<(string Type, string Name), ConsumerProgress> _consumers = [];
    private readonly TimeProvider _clock;

    public RunningConsumers(TimeProvider clock)
    {
        _clock = clock;
        LagGauge.Clients.Add(this, value: null);
    }

    public ConsumerProgress Add(string type, string name) => _consumers.GetOrAdd((type, name), static key => new(key.Type, key.Name));

    public void Remove(string type, string name) => _consumers.TryRemove((type, name), out _);

    public IEnumerable<ConsumerActivity> Read() => _consumers.Values.Select(consumer => consumer.Read(_clock.GetUtcNow()));

    /// <summary>Of each consumer that several report, the report with the greatest lag.</summary>
    public static IEnumerable<ConsumerActivity> Worst(IEnumerable<ConsumerActivity> reports) =>
        reports.OrderByDescending(report => report.LagMs).DistinctBy(report => (report.Type, report.Name));

    /// <summary>It belongs to the process, because a consumer can run in a front end, which has no node's meter.</summary>
    private static class LagGauge
    {
        private static readonly Meter Meter = new(Telemetry.Name);

        static LagGauge() => Meter.CreateObservableGauge(
            "actorphysics.entity.consumer.lag", Measure, "s", "The age of the event that a named consumer of entities' events has yet to finish.");

        public static ConditionalWeakTable<RunningConsumers, object?> Clients { get; } = [];

        private static IEnumerable<Measurement<double>> Measure() => Worst(Clients.SelectMany(client => client.Key.Read()))
            .Select(report => new Measurement<double>(report.LagMs / 1000.0, new("type", report.Type), new("consumer", report.Name)));
    }
}
