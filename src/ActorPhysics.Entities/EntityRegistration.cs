using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Effects;
using ActorPhysics.Entities.Types;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Entities;

/// <summary>Registers entities, and the systems that they call.</summary>
public static class EntityRegistration
{
    /// <summary>Registers an entity type. The cluster creates the space <c>entities</c> if it is missing.</summary>
    /// <param name="name">Part of every stored key, so it never changes: 1 to 64 of a-z, 0-9, '-' and '.'.</param>
    /// <exception cref="ArgumentException">The name is taken or malformed, or the class, a handler or one of their types cannot work. The message says why.</exception>
    public static StateMachineRegistry AddEntity<TEntity>(this StateMachineRegistry machines, string name)
        where TEntity : Entity
    {
        ArgumentNullException.ThrowIfNull(machines);
        EntityTypes.Of(machines).Add(typeof(TEntity), name);
        return machines;
    }

    /// <summary>Adds a function as the destination of an entity's <c>Call</c>.</summary>
    /// <param name="call">
    /// Gets the request, and an idempotency key that is the same in every attempt. A <see cref="RefusedException"/> is final; after any other it is called again.
    /// </param>
    public static EffectDeliverers AddService<TRequest, TReply>(this EffectDeliverers effects, string destination, Func<TRequest, string, CancellationToken, Task<TReply>> call)
        where TRequest : IRequest<TReply>
    {
        ArgumentNullException.ThrowIfNull(effects);
        ArgumentNullException.ThrowIfNull(call);
        return effects.Add(destination, async (delivery, cancellation) =>
        {
            try
            {
                var request = (TRequest)ValueCodec.Of(typeof(TRequest), JsonRole.Request).Decode(delivery.Effect.Payload.Span)!;
                TReply reply = await call(request, delivery.IdempotencyKey.ToString(), cancellation).ConfigureAwait(false);
                return DeliveryResult.Delivered with { Answer = JsonSerializer.SerializeToUtf8Bytes(reply, Handler.ServiceJson) };
            }
            catch (RefusedException refusal)
            {
                return DeliveryResult.Refused(refusal.Message);
            }
        });
    }
}
