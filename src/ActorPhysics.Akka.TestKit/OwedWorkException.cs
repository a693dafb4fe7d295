using ActorPhysics.Akka.Testing.InMemory;

namespace ActorPhysics.Akka.Testing;

/// <summary>Work that no caller waits for has failed. The inner exception is the first that a handler or a destination threw.</summary>
public sealed class OwedWorkException : Exception
{
    internal OwedWorkException(IReadOnlyList<WorkFailure> failures)
        : base(
            $"Owed work has failed. If the test expects that, pass allowFailures: true.{ShortList.Of(failures)}",
            failures.Select(failure => failure.Exception).FirstOrDefault(fault => fault is not null)) => Failures = failures;

    /// <summary>Oldest first.</summary>
    public IReadOnlyList<WorkFailure> Failures { get; }
}
