namespace ActorPhysics.Core.Space;

/// <summary>The shape of a space's history.</summary>
public enum SpaceMode
{
    /// <summary>Each shard is a totally ordered log. Writes need a quorum.</summary>
    Line = 0,

    /// <summary>A partial order of updates to CRDTs. Every replica takes reads and writes, also while it is alone.</summary>
    Causal = 1,
}
