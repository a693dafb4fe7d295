using ActorPhysics.Client;

namespace ActorPhysics.Akka.Messages;

/// <summary>A request to an entity's actor that is answered with a <see cref="CertifiedReply"/>. See docs/guide/entities-certificates.md.</summary>
/// <param name="Request">The entity's request, or an <see cref="IdempotentRequest"/> around it.</param>
public sealed record CertifiedRequest(object Request);

/// <summary>An entity's reply with its certificate.</summary>
/// <param name="Reply">Its result is null if the handler has no reply.</param>
public sealed record CertifiedReply(Reply<object?> Reply) : IPhysicsMessage;
