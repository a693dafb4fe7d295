namespace ActorPhysics.Protocol.Fitness;

/// <summary>What a node has measured since its last review. Null stands for no measurement.</summary>
/// <param name="Elapsed">The time since that review.</param>
internal readonly record struct FitnessReading(TimeSpan Elapsed)
{
    /// <summary>For how much of that time the process was not run.</summary>
    public TimeSpan Paused { get; init; }

    /// <summary>The quickest of the syncs that have ended. A burst lengthens the others, and only a slow disk lengthens all.</summary>
    public TimeSpan? QuickestSync { get; init; }

    /// <summary>The age of the oldest unfinished sync.</summary>
    public TimeSpan OpenSync { get; init; }

    /// <summary>The age of the oldest unfinished read.</summary>
    public TimeSpan OpenRead { get; init; }

    /// <summary>For how long a replica has had committed entries, and has applied none.</summary>
    public TimeSpan OpenApply { get; init; }

    public TimeSpan PoolWait { get; init; }

    public TimeSpan? NearestRoundTrip { get; init; }

    /// <summary>Whether the node has just started and applies its backlog, which keeps its loop busy.</summary>
    public bool IsCatchingUp { get; init; }
}
