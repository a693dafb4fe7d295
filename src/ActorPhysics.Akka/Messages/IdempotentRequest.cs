namespace ActorPhysics.Akka.Messages;

/// <summary>A request to an entity's actor, with an idempotency key.</summary>
public sealed record IdempotentRequest(string Key, object Request);
