namespace ActorPhysics.Akka.Plugins;

/// <summary>No quorum answered in time. A write that fails with this may have been stored: the next recovery settles that.</summary>
public sealed class QuorumUnavailableException(string space, Exception cause) : Exception($"No quorum of the space '{space}' answered in time. {cause.Message}", cause);

/// <summary>Another actor has recovered or written this persistence id since the writer's own recovery.</summary>
public sealed class WriterSupersededException(string persistenceId, Exception cause)
    : Exception($"This writer of '{persistenceId}' is fenced: another incarnation has superseded it. {cause.Message}", cause);
