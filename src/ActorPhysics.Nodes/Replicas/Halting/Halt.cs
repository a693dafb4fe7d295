using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Results;

namespace ActorPhysics.Nodes.Replicas.Halting;

/// <summary>The command at which a replica stopped applying its log.</summary>
/// <param name="Fault">What the machine failed with. Null when the state is intact and waits for the decision on a quarantine.</param>
/// <param name="RetainedBytes">The size of the log at that moment.</param>
internal sealed record Halt(LogIndex Entry, EntryOrdinal Ordinal, InvariantViolationException? Fault, long RetainedBytes)
{
    /// <summary>Set if no command failed, but the state is not the one that the log stands for. <see cref="Entry"/> is then where that came to light.</summary>
    public Difference? Difference { get; init; }
}

/// <summary>Implemented by an <see cref="IReplicaObserver"/> whose host can show a halt. Under any other host a failing command stops the replica's actor.</summary>
internal interface IHaltObserver
{
    /// <summary>What an operator of this host runs to quarantine an entry.</summary>
    string QuarantineCommand(LogIndex entry);

    /// <summary>What an operator of this host runs to accept other results than the log records.</summary>
    string AcceptCommand(LogIndex entry);

    /// <summary>The replica differs from the log and goes on, as its settings say.</summary>
    void KeptDifference(string description);

    void Halted(string reason);

    void Resumed();
}
