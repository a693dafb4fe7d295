using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Protocol.Bft;

/// <summary>Effects run in order. None runs until the urgent records before it are durable.</summary>
internal abstract record BftEffect
{
    private BftEffect()
    {
    }

    public sealed record Store(BftRecord Record, bool IsUrgent = true) : BftEffect;

    /// <param name="To"><c>default</c> for all other members.</param>
    public sealed record Send(BftMessage Message, NodeId To = default) : BftEffect;

    public sealed record Apply(CommittedBlock Entry) : BftEffect;

    /// <summary>Answered by <see cref="BftReplica.Downloaded"/>.</summary>
    public sealed record Download(NodeId From, StableCheckpoint Checkpoint) : BftEffect;

    /// <summary>Replaces the state by the downloaded one.</summary>
    public sealed record Install : BftEffect;

    /// <summary>Deletes the records and snapshots that a stable checkpoint replaces.</summary>
    public sealed record Trim(ulong Through) : BftEffect;
}
