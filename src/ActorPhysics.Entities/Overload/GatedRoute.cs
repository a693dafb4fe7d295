using ActorPhysics.Client;
using ActorPhysics.Client.Overload;

namespace ActorPhysics.Entities.Overload;

/// <summary>A route whose requests pass an <see cref="AdmissionGate"/>.</summary>
/// <param name="name">Labels the metrics.</param>
internal sealed class GatedRoute(string name)
{
    public RouteQueues Queues { get; } = new();

    /// <summary>Null until a response has shown it.</summary>
    public bool? ServesStreams { get; set; }

    public void Count(string outcome) => ClientMetrics.Queued(name, outcome);
}
