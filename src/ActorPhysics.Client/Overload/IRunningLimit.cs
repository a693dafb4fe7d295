using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Overload;

/// <summary>Says how many requests of an <see cref="AdmissionRule"/> may run, so that the others wait where they can still be refused.</summary>
internal interface IRunningLimit
{
    TimeSpan Budget { get; }

    /// <summary>Whether the load is known to be what slows the requests down. Nothing is refused before that.</summary>
    bool IsProven { get; }

    /// <summary>For how long a running request counts against the limit.</summary>
    TimeSpan LongestHold { get; }

    void OnArrival();

    bool TryBegin(Ticket ticket, int running, MonotonicTime now);

    /// <summary>Requests wait because of the limit.</summary>
    /// <param name="since">When the first of them arrived.</param>
    void OnQueue(MonotonicTime since, MonotonicTime now, bool isShedding);

    /// <summary>A request has waited beyond the budget and got no answer, so a refusal would have served its caller better.</summary>
    void OnWaitedInVain(MonotonicTime now);

    void OnEnded(MonotonicTime began, TimeSpan took, bool isAnswered, MonotonicTime now, bool isShedding);
}
