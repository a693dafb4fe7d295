using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Protocol.Identity;

/// <summary>What a replica stores about its group besides the log, so that editing the settings cannot change it (docs/design/identity.md).</summary>
/// <param name="Founding">The configuration that the log starts from.</param>
/// <param name="Machine">The name of the state machine that the log was written for.</param>
/// <param name="Sessions">The session limits to apply the log with, unless its first entry names them.</param>
/// <param name="Lease">The longest lease promise that may be outstanding.</param>
internal sealed record ReplicaMetadata(GroupConfiguration Founding, string Machine, SessionLimits Sessions, TimeSpan Lease, Lineage Lineage)
{
    /// <summary>The peers that this replica has ever heard.</summary>
    public ImmutableArray<FirstRun> FirstRuns { get; init; } = [];
}

/// <summary>Shows that a peer has run. Another first run of it has started on an empty disk.</summary>
internal readonly record struct FirstRun(ReplicaId Peer, uint Nonce)
{
    /// <summary>For a peer that was first heard in a later run. Real nonces are odd.</summary>
    public const uint UnknownNonce = 2;

    public static ReplicaRun Number => new(1);
}

/// <summary>A random id that tells apart groups founded separately from equal settings. <c>default</c>: not known.</summary>
internal readonly record struct Lineage(ulong Id, LineageStage Stage)
{
    public bool IsConfirmed => Stage == LineageStage.Confirmed;
}

/// <summary>How far a group has agreed on its lineage. The numbers are stored.</summary>
internal enum LineageStage
{
    Unknown = 0,

    /// <summary>Drawn by a leader with an empty log. The next commit confirms it.</summary>
    Founding = 1,

    /// <summary>Drawn for an existing log that had none. It is confirmed once every member holds it.</summary>
    Adopting = 2,

    Confirmed = 3,
}
