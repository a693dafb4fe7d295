using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.StateMachines.Results;

namespace ActorPhysics.Nodes.Replicas.Results;

/// <summary>How a replica checks its results against the digests in the log.</summary>
/// <param name="Halts">False: a difference is only reported.</param>
/// <param name="Delay">How long a leader waits for an entry that can carry its digests, before it logs one for them.</param>
internal sealed record ResultCheckSettings(bool Halts, TimeSpan Delay)
{
    /// <summary>
    /// What differs between the replica's digest and the logged one; null if nothing does. The simulator lets a replica with the right state differ, so that its
    /// monitors can judge all that follows.
    /// </summary>
    public Func<EntryDigest, EntryDigest, string?> Compare { get; init; } = static (own, logged) => own.DifferenceFrom(logged);
}

/// <summary>Why a replica's state is not the one that the log stands for.</summary>
/// <param name="Entry">The first entry that is known to differ.</param>
/// <param name="Description">A clause for the operator.</param>
internal sealed record Difference(LogIndex Entry, string Description)
{
    /// <summary>The entry failed half way, so the state cannot go on even if the difference is accepted.</summary>
    public bool IsHalfApplied { get; init; }

    /// <summary>This group would take another side in a transaction than its other groups did, so no operator may accept the difference.</summary>
    public bool SplitsTransaction { get; init; }

    /// <summary>The state is given up because an operator accepted that of another replica. The build is not at fault.</summary>
    public bool IsOverruled { get; init; }
}

/// <summary>What an operator should know of a replica's differences, also after it has taken the state of a peer.</summary>
/// <param name="First">The difference that began them.</param>
/// <param name="Since">When it was found, by the node's clock.</param>
/// <param name="Count">How many were found since.</param>
/// <param name="IsKept">The replica went on with its own state, as its settings say.</param>
internal sealed record DifferenceRecord(Difference First, LogTime Since, long Count, bool IsKept);
