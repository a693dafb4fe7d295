using System.Diagnostics.Metrics;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>Counts a node's attempts at each destination by how they end. Thread-safe.</summary>
internal sealed class DeliveryMeter
{
    // A machine that builds the names of destinations from its data must not flood the scraper.
    private const int MaxDestinations = 200;
    private const string Other = "$other";

    private static readonly string[] Outcomes =
        [.. Enum.GetNames<EndKind>().Select(name => name.ToLowerInvariant())];

    private readonly Lock _gate = new();

    // The counts of a destination are indexed by EndKind.
    private readonly Dictionary<string, long[]> _totals;

    /// <param name="destinations">
    /// Their series start at 0, so that a rate shows the first burst. The counter is observable, because an exporter
    /// that starts after the node would miss a 0 that was added.
    /// </param>
    public DeliveryMeter(Meter meter, RecentEnds recent, IEnumerable<string> destinations)
    {
        Recent = recent;
        _totals = destinations.ToDictionary(name => name, _ => new long[Outcomes.Length], StringComparer.Ordinal);
        meter.CreateObservableCounter(
            "actorphysics.delivery.attempts", Measure, "{attempt}", "Attempts at calls and effects, by outcome.");
    }

    public RecentEnds Recent { get; }

    /// <param name="cause">Of a failure: a class of causes, such as the name of an exception.</param>
    public void Count(string destination, EndKind kind, string cause = "")
    {
        Recent.Add(destination, kind, cause);
        lock (_gate)
        {
            string label = _totals.ContainsKey(destination) || _totals.Count < MaxDestinations ? destination : Other;
            if (!_totals.TryGetValue(label, out long[]? counts))
            {
                counts = new long[Outcomes.Length];
                _totals.Add(label, counts);
            }

            counts[(int)kind]++;
        }
    }

    private IEnumerable<Measurement<long>> Measure()
    {
        lock (_gate)
        {
            return
            [
                .. _totals.SelectMany(each => Outcomes.Zip(each.Value, (outcome, count) =>
                    new Measurement<long>(count, new("destination", each.Key), new("outcome", outcome)))),
            ];
        }
    }
}
