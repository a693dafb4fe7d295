using System.Diagnostics.Metrics;
using System.Diagnostics.Tracing;

namespace ActorPhysics.Machines.Effects.Traffic;

/// <summary>
/// Feeds <see cref="HttpTraffic"/> from the telemetry of .NET's HTTP connections, and from that of Polly, on which Microsoft's resilience handlers
/// are built. Both report within the asynchronous flow of the request. A process has one listener.
/// </summary>
internal sealed class HttpTelemetryListener : EventListener
{
    private static readonly Lazy<HttpTelemetryListener> Instance = new(() => new HttpTelemetryListener());

    private readonly MeterListener _resilience = new() { InstrumentPublished = OnInstrumentPublished };

    private HttpTelemetryListener()
    {
        _resilience.SetMeasurementEventCallback<int>(OnResilienceEvent);
        _resilience.Start();
    }

    public static void EnsureStarted() => _ = Instance.Value;

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == "System.Net.Http")
        {
            EnableEvents(eventSource, EventLevel.Informational);
        }
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        HttpExchange? exchange = HttpTraffic.CurrentExchange;
        switch (eventData.EventName)
        {
            case "RequestStart":
                HttpTraffic.OnRequestStarted(Field(eventData, "scheme") as string, Field(eventData, "pathAndQuery") as string);
                break;
            case "ConnectionEstablished":
                exchange?.OnConnected(Field(eventData, "scheme") as string);
                break;
            case "RequestLeftQueue":
                exchange?.OnLeftQueue();
                break;
            case "RequestHeadersStart" when IsStray(exchange):
                StrayTraffic.OnSent();
                break;
            case "ResponseHeadersStop" when IsStray(exchange):
                StrayTraffic.OnAnswered(StatusOf(eventData) ?? 0);
                break;
            case "RequestHeadersStart":
                exchange?.OnSent();
                break;
            case "ResponseHeadersStop" when StatusOf(eventData) is { } status:
                exchange?.OnAnswered(status);
                break;
            case "RequestStop":
                exchange?.OnReturned(StatusOf(eventData));
                break;
        }
    }

    private static bool IsStray(HttpExchange? exchange) => exchange is null or { HasReturned: true };

    private static int? StatusOf(EventWrittenEventArgs written) => Field(written, "statusCode") is int status and > 0 ? status : null;

    private static object? Field(EventWrittenEventArgs written, string name) =>
        written.PayloadNames?.IndexOf(name) is >= 0 and int place ? written.Payload?[place] : null;

    private static void OnInstrumentPublished(Instrument instrument, MeterListener listener)
    {
        if (instrument.Name == "resilience.polly.strategy.events")
        {
            listener.EnableMeasurementEvents(instrument);
        }
    }

    private static void OnResilienceEvent(Instrument instrument, int count, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
    {
        foreach (KeyValuePair<string, object?> tag in tags)
        {
            if (tag is { Key: "event.name", Value: "OnRetry" or "OnHedging" })
            {
                HttpTraffic.CurrentExchange?.OnRepeated();
            }
        }
    }
}
