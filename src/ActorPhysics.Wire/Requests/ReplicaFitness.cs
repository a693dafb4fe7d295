namespace ActorPhysics.Wire.Requests;

/// <summary>Whether a node's build can run its replica of a group; numbers as in status.proto.</summary>
internal enum ReplicaFitness
{
    /// <summary>Also from a node that does not say.</summary>
    Fit = 0,

    /// <summary>Not known yet: since the node started, the replica has not applied what its group had committed.</summary>
    CatchingUp = 1,

    Unfit = 2,

    /// <summary>The replica failed on a command that no other member could apply either.</summary>
    Poisoned = 3,

    /// <summary>The replica has just found that it lost its storage, and a new one is about to take its place.</summary>
    Rejoining = 4,
}
