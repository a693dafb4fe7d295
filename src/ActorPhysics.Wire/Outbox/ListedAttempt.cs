using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Wire.Outbox;

/// <summary>An attempt at an entity's call that is under way.</summary>
/// <param name="Owner">The entity's key.</param>
/// <param name="Attempt">From 1.</param>
/// <param name="AgeMs">Since the attempt began, by the clock of the shard's leader.</param>
internal sealed record ListedAttempt(EffectId Id, string Destination, string Owner, string Request, NodeId Node, uint Attempt, ulong AgeMs)
{
    public static ListedAttempt FromMessage(Protos.ListedAttempt call) =>
        new(OutboxMapping.FromMessage(call.Id), call.Destination, call.Owner, call.Request, new NodeId(call.Node), call.Attempt, call.AgeMs);

    public Protos.ListedAttempt ToMessage() => new()
    {
        Id = OutboxMapping.ToMessage(Id),
        Destination = Destination,
        Owner = Owner,
        Request = Request,
        Node = Node.Value,
        Attempt = Attempt,
        AgeMs = AgeMs,
    };
}
