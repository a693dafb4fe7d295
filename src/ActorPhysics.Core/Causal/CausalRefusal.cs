namespace ActorPhysics.Core.Causal;

internal enum CausalRefusal
{
    Invalid,
    TooLarge,
    Overloaded,
    NotAMember,

    /// <summary>The replica lacks events that the session has seen.</summary>
    Behind,

    /// <summary>The update was applied, but too few replicas confirmed it in time.</summary>
    Unconfirmed,

    /// <summary>The holder of an escrow pool has fewer rights than the spend needs.</summary>
    TooFewRights,

    /// <summary>The grant of escrow rights is for an earlier run of the holder.</summary>
    GrantOfEarlierRun,
}
