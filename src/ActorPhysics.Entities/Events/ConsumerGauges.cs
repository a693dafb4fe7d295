using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Events;

/// <summary>The metrics of consumers and projections. They belong to the process, because a front end has no node's meter.</summary>
internal static class ConsumerGauges
{
    private static readonly Meter Meter = new(Telemetry.Name);
    private static readonly ConditionalWeakTable<object, Func<ConsumerActivity[]>> Sources = [];

    static ConsumerGauges()
    {
        Meter.CreateObservableGauge(
            "actorphysics.entity.consumer.lag", MeasureLags, "s", "The age of the event that a consumer or a projection has yet to finish.");
        Meter.CreateObservableGauge(
            "actorphysics.entity.consumer.stalled", MeasureStalls, "{consumer}", "1 while a consumer or a projection keeps failing, or hangs.");
        Meter.CreateObservableGauge(
            "actorphysics.entity.consumer.stuck_event", MeasureEvents, "{event}", "The number of the event at which it has stalled, or 0.");
    }

    private static IEnumerable<ConsumerActivity> Reports => ConsumerReports.Worst(Sources.SelectMany(source => source.Value()));

    /// <summary>Measures what the owner knows, as long as it lives.</summary>
    public static void Watch(object owner, Func<ConsumerActivity[]> read) => Sources.TryAdd(owner, read);

    private static IEnumerable<Measurement<double>> MeasureLags() =>
        Reports.Select(report => new Measurement<double>(report.LagMs / 1000.0, TagsOf(report)));

    private static IEnumerable<Measurement<long>> MeasureStalls() =>
        Reports.Select(report => new Measurement<long>(report.IsStalled ? 1 : 0, TagsOf(report)));

    /// <summary>Metrics need no role, so they name classes, and neither the entity nor the error's text.</summary>
    private static IEnumerable<Measurement<long>> MeasureEvents() => Reports.Where(report => report.IsStalled).Select(report =>
        new Measurement<long>(report.Event?.Number ?? 0, TagsOf(report, new("event", report.Event?.Name ?? ""), new("error", report.ErrorType))));

    private static KeyValuePair<string, object?>[] TagsOf(ConsumerActivity report, params KeyValuePair<string, object?>[] more) =>
        [new("type", report.Type), new("consumer", report.Name), new("kind", ConsumerId.Of(report).Kind), .. more];
}
