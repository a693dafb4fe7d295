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

    /// <inheritdoc cref="CallWatch.LaneKey"/>
    public string LaneKey => _calls.LaneKey;

    public bool HasOnlyQueried => _calls is { HasQueried: true, HasCommanded: false };

    /// <summary>Watches until the calling async method returns.</summary>
    /// <inheritdoc cref="CallWatch.Listen" path="/param"/>
    public void WatchCalls(Action<string> listener)
    {
        _calls.Listen(listener);
        CallWatch.Current = _calls;
    }

    /// <summary>A task that the request has left running may still make calls.</summary>
    public void StopListening() => _calls.Listen(listener: null);
}
