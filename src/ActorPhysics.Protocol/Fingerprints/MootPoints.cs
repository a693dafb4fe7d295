namespace ActorPhysics.Protocol.Fingerprints;

/// <summary>What a search can know will not be asked of a replica any more, so that states which differ only in it are one.</summary>
[Flags]
internal enum MootPoints
{
    None = 0,

    /// <summary>The process will not die: nothing is read back from its journal.</summary>
    /// <remarks>Only a restart makes the persisted commit index matter, or the vote in an epoch with a known leader.</remarks>
    Restart = 1,

    /// <summary>The leader will hear no peer again in its epoch, and none heeds it: what it knows of them is over.</summary>
    /// <remarks>
    /// That holds once all others have durably promised later epochs, and no message of its epoch is in flight to it. With three or more voters,
    /// its own entries cannot advance the frontier.
    /// </remarks>
    Office = 2,
}
