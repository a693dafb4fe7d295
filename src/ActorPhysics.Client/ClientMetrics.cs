using System.Diagnostics.Metrics;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client;

/// <summary>Counts what only the clients of this process know of their requests.</summary>
internal static class ClientMetrics
{
    private static readonly Meter Meter = new(Telemetry.Name);
    private static readonly Counter<long> Refusals = Meter.CreateCounter<long>("actorphysics.client.refused", "{request}", "Requests that hit a client's own limits, by reason.");

    private static readonly Counter<long> QueuedRequests = Meter.CreateCounter<long>(
        "actorphysics.admission.queued", "{request}", "HTTP requests that could not run at once, by route and by what became of them.");

    private static readonly Counter<long> Failures = Meter.CreateCounter<long>(
        "actorphysics.client.failures", "{request}", "Requests whose caller got no answer, by reason.");

    /// <summary>Starts the series at 0, so that a rate shows the first burst.</summary>
    public static void Publish() => Refused(ResponseOutcome.Overloaded, count: 0);

    public static void Queued(string route, string outcome) => QueuedRequests.Add(1, new("route", route), new("outcome", outcome));

    public static void Failed(string reason) => Failures.Add(1, new KeyValuePair<string, object?>("reason", reason));

    public static OverloadedException CountedOverload(string detail, TimeSpan retryAfter)
    {
        Refused(ResponseOutcome.Overloaded);
        return new OverloadedException(detail, retryAfter);
    }

    public static void Refused(ResponseOutcome reason, int count = 1) => Refusals.Add(count, new KeyValuePair<string, object?>("reason", Enum.GetName(reason)));
}
