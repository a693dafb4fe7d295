using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Actors.Replicas.Halting;

/// <summary>The command at which a replica stopped applying its log.</summary>
/// <param name="Fault">What the machine failed with. Null when the state is intact and waits for the decision on a quarantine.</param>
/// <param name="RetainedBytes">The size of the log at that moment.</param>
internal sealed record Halt(LogIndex Entry, EntryOrdinal Ordinal, InvariantViolationException? Fault, long RetainedBytes);

/// <summary>Implemented by an <see cref="IReplicaObserver"/> whose host can show a halt. Under any other host a failing command stops the replica's actor.</summary>
internal interface IHaltObserver
{
    /// <summary>What an operator of this host runs to quarantine an entry.</summary>
    string QuarantineCommand(LogIndex entry);

    void Halted(string reason);

    void Resumed();
}
