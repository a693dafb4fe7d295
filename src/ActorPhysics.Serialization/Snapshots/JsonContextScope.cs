using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Snapshots;

/// <summary>Passes the context that a machine was registered with to the static methods of <c>StateCapture</c>, on one thread.</summary>
public readonly struct JsonContextScope : IDisposable
{
    [ThreadStatic]
    private static ContextResolver? _current;

    private readonly ContextResolver? _outer;

    public JsonContextScope(ContextResolver? context) => (_outer, _current) = (_current, context);

    internal static ContextResolver? Current => _current;

    public void Dispose() => _current = _outer;
}
