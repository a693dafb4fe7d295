using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Actors.Ports;

/// <summary>
/// Delivers the effects of one destination, such as a web service, a database or a message broker. Calls are concurrent, and a failed effect is
/// retried.
/// </summary>
public interface IEffectDeliverer
{
    /// <summary>One attempt. Whatever it throws counts as <see cref="DeliveryOutcome.Failed"/>.</summary>
    /// <param name="delivery">Pass its idempotency key and fencing token on to the receiver.</param>
    /// <param name="cancellation">Cancelled at the time-out. The attempt then counts as failed, though it may have taken effect.</param>
    Task<DeliveryResult> DeliverAsync(EffectDelivery delivery, CancellationToken cancellation);
}
