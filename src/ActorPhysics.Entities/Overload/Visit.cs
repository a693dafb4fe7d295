using ActorPhysics.Client.Overload;

namespace ActorPhysics.Entities.Overload;

/// <summary>One request on its way through an <see cref="AdmissionGate"/>.</summary>
internal sealed class Visit(Action? onFirstCall)
{
    public CallWatch Calls { get; } = new() { OnFirstCall = onFirstCall };

    /// <summary>Null unless it has entered the gate.</summary>
    public Ticket? Ticket { get; set; }

    /// <summary>Watches until the calling async method returns.</summary>
    /// <param name="asksActors">Whether it uses the cluster in a way that no client sees.</param>
    public void WatchCalls(bool asksActors)
    {
        CallWatch.Current = Calls;
        if (asksActors)
        {
            Calls.BeginCall();
        }
    }
}
