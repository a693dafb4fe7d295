using ActorPhysics.Wire.Requests;
using OpenTelemetry;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace ActorPhysics.Cli;

/// <summary>Sends spans to the collector that OpenTelemetry's standard environment variable names.</summary>
internal static class TraceExport
{
    /// <summary>Null without a collector. Disposing it flushes the spans.</summary>
    public static IDisposable? StartIfConfigured() => EnvironmentOption.Read("OTEL_EXPORTER_OTLP_ENDPOINT") is null ? null : Start();

    // A method of its own, so that the libraries are not loaded unless they are used.
    private static IDisposable Start() => Sdk.CreateTracerProviderBuilder()
        .ConfigureResource(resource => resource.AddService("actorphysics").AddEnvironmentVariableDetector())
        .AddSource(Telemetry.Name)
        .AddOtlpExporter()
        .Build();
}
