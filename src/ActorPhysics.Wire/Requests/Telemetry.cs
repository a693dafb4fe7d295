using System.Diagnostics;

namespace ActorPhysics.Wire.Requests;

/// <summary>The names under which clients and nodes publish metrics and traces.</summary>
internal static class Telemetry
{
    /// <summary>Pass it to OpenTelemetry's <c>AddMeter</c> and <c>AddSource</c>.</summary>
    public const string Name = "ActorPhysics";

    /// <summary>The tag of a meter or a span that holds the node's name.</summary>
    internal const string NodeTag = "node";

    internal static ActivitySource Source { get; } = new(Name);

    /// <summary>Starts a span that outlives the call, without making it the caller's current one.</summary>
    /// <param name="parent"><c>default</c> for the current span.</param>
    internal static Activity? StartDetached(string name, ActivityKind kind, ActivityContext parent)
    {
        Activity? current = Activity.Current;
        Activity? span = Source.StartActivity(name, kind, parent);
        Activity.Current = current is { IsStopped: false } ? current : null;
        return span;
    }

    /// <summary>Ends a span of <see cref="StartDetached"/>. Stopping it would otherwise hand its parent to this thread.</summary>
    internal static void StopDetached(Activity span, string? error)
    {
        Activity? current = Activity.Current;
        span.SetStatus(error is null ? ActivityStatusCode.Unset : ActivityStatusCode.Error, error).Dispose();
        Activity.Current = current is { IsStopped: false } ? current : null;
    }
}
