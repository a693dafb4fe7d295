using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Nodes.Replicas.Outbox;

/// <summary>What the outbox actor's mailbox holds.</summary>
internal abstract class OutboxMail;

/// <summary>The replica beside the actor applied something, or its role changed.</summary>
internal sealed class OutboxMovedMail : OutboxMail
{
    public static OutboxMovedMail Instance { get; } = new();
}

/// <summary>An attempt that was begun under this epoch ended.</summary>
internal sealed class CarriedMail(LeaderEpoch office, OwedEffect owed, DeliveryResult result) : OutboxMail
{
    public LeaderEpoch Office { get; } = office;
    public OwedEffect Owed { get; } = owed;
    public DeliveryResult Result { get; } = result;
}

/// <summary>The group answered to what it was told under this epoch, or nobody did.</summary>
/// <param name="givenUp">The effects that the group was told to give up.</param>
internal sealed class ToldMail(LeaderEpoch office, bool isDone, EffectId[] givenUp) : OutboxMail
{
    public EffectId[] GivenUp { get; } = givenUp;
    public LeaderEpoch Office { get; } = office;
    public bool IsDone { get; } = isDone;
}

/// <summary>The time that the dispatcher asked for has come.</summary>
internal sealed class DeliveryTimeMail : OutboxMail
{
    public static DeliveryTimeMail Instance { get; } = new();
}
