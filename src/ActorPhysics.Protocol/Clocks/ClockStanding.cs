namespace ActorPhysics.Protocol.Clocks;

/// <summary>What a node knows about its own wall clock.</summary>
internal enum ClockStanding
{
    /// <summary>It agrees with the majority of the clocks that the node has heard, or the node has heard none.</summary>
    Right,

    /// <summary>A majority agrees on another time, which the node uses.</summary>
    Outvoted,

    /// <summary>No majority agrees on any time.</summary>
    Disputed,

    /// <summary>It has jumped, and no other clock can tell whether rightly. For a while the node goes on from the time before.</summary>
    Jumped,
}
