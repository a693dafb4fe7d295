using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using ActorPhysics.Nodes;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Hears all nodes of the process, so a test tells its own by the name of a group.</summary>
internal sealed class Measurements : IDisposable
{
    private readonly ConcurrentQueue<(Instrument Instrument, object? Group, double Value)> _heard = new();
    private readonly MeterListener _listener = new();

    public Measurements()
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == NodeMetrics.MeterName)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => _heard.Enqueue((instrument, tags is [var first, ..] ? first.Value : null, value)));
        _listener.Start();
    }

    public IEnumerable<(Meter Node, double Value)> Of(string name, string? group = null) =>
        _heard.Where(each => each.Instrument.Name == $"actorphysics.{name}" && Equals(each.Group, group)).Select(each => (each.Instrument.Meter, each.Value));

    public IEnumerable<(Meter Node, double Value)> Observe(string name, string group)
    {
        _listener.RecordObservableInstruments();
        return Of(name, group);
    }

    public void Dispose() => _listener.Dispose();
}
