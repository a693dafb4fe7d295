using System.Diagnostics.Metrics;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client;

/// <summary>Counts the requests that the clients of this process refuse themselves, and that no node therefore counts.</summary>
internal static class ClientMetrics
{
    private static readonly Meter Meter = new(Telemetry.Name);
    private static readonly Counter<long> Refusals = Meter.CreateCounter<long>("actorphysics.client.refused", "{request}", "Requests that hit a client's own limits, by reason.");

    private static readonly Counter<long> QueuedRequests = Meter.CreateCounter<long>(
        "actorphysics.admission.queued", "{request}", "HTTP requests that could not run at once, by route and by what became of them.");

    /// <summary>Starts the series at 0, so that a rate shows the first burst.</summary>
    public static void Publish() => Refused(ResponseOutcome.Overloaded, count: 0);

    public static void Queued(string route, string outcome) => QueuedRequests.Add(1, new("route", route), new("outcome", outcome));

    public static OverloadedException CountedOverload(string detail, TimeSpan retryAfter)
    {
        Refused(ResponseOutcome.Overloaded);
        return new OverloadedException(detail, retryAfter);
    }

    public static void Refused(ResponseOutcome reason, int count = 1) => Refusals.Add(count, new KeyValuePair<string, object?>("reason", Enum.GetName(reason)));
}
