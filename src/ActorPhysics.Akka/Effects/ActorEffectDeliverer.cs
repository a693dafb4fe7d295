using System.Collections.Immutable;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Effects;
using ActorPhysics.Protocol.Outbox;
using Akka.Actor;

namespace ActorPhysics.Akka.Effects;

/// <summary>
/// Asks an actor of this system to have an effect carried out; it answers with a <see cref="DeliveryResult"/>. It is asked again until it says that the effect is
/// done, so the effect's idempotency key must reach whoever carries it out.
/// </summary>
public sealed record DeliverEffect(EffectDelivery Delivery) : INoSerializationVerificationNeeded;

/// <summary>Hands effects to an actor.</summary>
/// <param name="actor">One of this system, or a selection of one: what a delivery proves does not travel as an object.</param>
internal sealed class ActorEffectDeliverer(ICanTell actor) : IEffectDeliverer
{
    public Task<DeliveryResult> DeliverAsync(EffectDelivery delivery, CancellationToken cancellation) =>
        actor.Ask<DeliveryResult>(new DeliverEffect(delivery), Timeout.InfiniteTimeSpan, cancellation);

    /// <summary>The deliverers that the settings name.</summary>
    internal static EffectDeliverers Of(ImmutableArray<EffectDestination> destinations, ActorSystem system)
    {
        var deliverers = new EffectDeliverers();
        foreach (EffectDestination destination in destinations)
        {
            if (destination.Service is { } address)
            {
                deliverers.AddWebService(destination.Name, address);
            }
            else
            {
                deliverers.Add(destination.Name, new ActorEffectDeliverer(system.ActorSelection(destination.Actor)));
            }
        }

        return deliverers;
    }
}
