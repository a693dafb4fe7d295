namespace ActorPhysics.Entities;

/// <summary>A request whose handler returns <typeparamref name="TReply"/>. A message without a reply needs no interface.</summary>
public interface IRequest<TReply>;
