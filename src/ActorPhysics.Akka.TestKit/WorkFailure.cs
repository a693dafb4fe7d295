using ActorPhysics.Nodes.Monitoring;

namespace ActorPhysics.Akka.Testing;

/// <summary>A failed attempt at a timer, message, call or answer, or the dead letter that one has become.</summary>
public sealed class WorkFailure
{
    private readonly ReportedFailure _failure;

    internal WorkFailure(ReportedFailure failure) => _failure = failure;

    /// <summary>What the handler or the destination threw; null if nothing was thrown, and for a dead letter.</summary>
    public Exception? Exception => _failure.Fault;

    /// <summary>Whether the work was given up. Its last attempt is a failure of its own.</summary>
    public bool IsDeadLetter => _failure.IsGivenUp;

    /// <summary>Names the work and the reason.</summary>
    public override string ToString() => _failure switch
    {
        { IsGivenUp: true } => $"An item of '{_failure.Subject}' became a dead letter: {_failure.Detail}",
        { Fault: { } fault } when !_failure.Detail.Contains(fault.Message, StringComparison.Ordinal) =>
            $"{_failure.Detail}: {fault.GetType().Name}: {fault.Message}",
        _ => $"{_failure.Subject} failed: {_failure.Detail}",
    };
}
