namespace ActorPhysics.Entities.Formats;

/// <summary>
/// The version of the <c>entities</c> machine in each release. A shard rises straight to the version that its members
/// support, so no other number was ever in force. Release 0.3.0 has version 1. docs/formats.md lists what each adds.
/// </summary>
internal static class EntityVersions
{
    /// <summary>Owed work in the store, patches, collections, events, erasures and ordered indexes.</summary>
    public const int Release04 = 5;

    /// <summary>Tombstones, put-backs, processes, and removals in bounded steps.</summary>
    public const int Release05 = 12;

    /// <summary>
    /// Logged attempts, and work that keeps its ids through a restore or put-back. A leader serves no shard below this
    /// version, so lower ones matter only for the replay of released logs.
    /// </summary>
    public const int Release06 = 24;

    /// <summary>Automatic keys, records of missed periods, and the order of dead letters.</summary>
    public const int Release07 = 25;
}
