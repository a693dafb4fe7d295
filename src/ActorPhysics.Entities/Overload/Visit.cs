using ActorPhysics.Client.Overload;

namespace ActorPhysics.Entities.Overload;

/// <summary>One request on its way through an <see cref="AdmissionGate"/>, with what its calls have met.</summary>
internal sealed class Visit(TimeProvider clock)
{
    private readonly CallWatch _calls = new(clock);

    public Ticket Ticket => field ??= new Ticket();

    public bool HasQueued { get; set; }

    /// <inheritdoc cref="CallWatch.Waited"/>
    public TimeSpan? Waited => _calls.Waited;

    /// <summary>The id of an entity at which one of its calls has met a crowd; empty if none has.</summary>
    public string CrowdedId => _calls.CrowdedKey[(_calls.CrowdedKey.IndexOf('/', StringComparison.Ordinal) + 1)..];

    /// <summary>Watches until the calling async method returns.</summary>
    public void WatchCalls() => CallWatch.Current = _calls;
}
