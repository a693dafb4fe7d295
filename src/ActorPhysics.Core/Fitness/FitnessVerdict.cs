namespace ActorPhysics.Core.Fitness;

/// <summary>From best to worst. The numbers are sent.</summary>
internal enum FitnessLevel
{
    Fit = 0,

    /// <summary>Much slower than most of its peers.</summary>
    Slow = 1,

    /// <summary>Something that the node needs does not end.</summary>
    Stalled = 2,
}

/// <summary>What a node can be kept waiting by. The numbers are sent.</summary>
internal enum Delay
{
    /// <summary>A write to the journal, until it is durable.</summary>
    Sync = 0,

    /// <summary>A read of the state, off the loop.</summary>
    Read = 1,

    /// <summary>Committed entries, until they are applied.</summary>
    Apply = 2,

    /// <summary>The part of each second in which the operating system does not run the process.</summary>
    Pause = 3,

    /// <summary>How late the loop's timers fire.</summary>
    Loop = 4,

    /// <summary>How long work waits for the thread pool, on which asynchronous handlers continue.</summary>
    Pool = 5,

    /// <summary>The round trip to the nearest peer.</summary>
    Network = 6,
}

/// <summary>What the <c>FitnessJudge</c> says of a node; <c>default</c> is fit.</summary>
/// <param name="Own">How long the node waits.</param>
/// <param name="OfPeers">For a slow node: what most of its peers stay within.</param>
internal readonly record struct FitnessVerdict(FitnessLevel Level, Delay Cause, TimeSpan Own, TimeSpan OfPeers = default);
