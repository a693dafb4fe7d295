namespace ActorPhysics.Wire.Requests;

/// <summary>
/// The cause of a refusal, for the causes that a program acts on. The numbers are those of client.proto. A response's
/// detail is only for people.
/// </summary>
internal enum RefusalCode
{
    None = 0,

    /// <summary>The request would add data, and a quota is reached.</summary>
    QuotaReached = 1,

    /// <summary>The node cannot keep the new space's state on disk.</summary>
    NoDiskStorage = 2,

    /// <summary>The holder of an escrow pool has fewer rights than the spend needs.</summary>
    TooFewRights = 3,

    /// <summary>The grant of escrow rights is for an earlier run of the holder.</summary>
    GrantOfEarlierRun = 4,

    /// <summary>An import has put the entity back, so a transaction has to wait for its end.</summary>
    AwaitsImport = 5,
}
