using System.Text;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>
/// Counts every attempt, reports those that fail, and says which setting has cut one short. Used on the loop.
/// </summary>
/// <param name="meter">Null if the node has no metrics.</param>
internal sealed class ReportingCarrier(
    IEffectCarrier carrier, IFailureLog failures, DeliveryMeter? meter, DestinationPolicies policies) : IEffectCarrier
{
    public void Carry(EffectDelivery delivery, Action<DeliveryResult> ended) => carrier.Carry(delivery, result =>
    {
        if (result.Outcome != DeliveryOutcome.Delivered && !IsAnswer(delivery, result) && !IsIntended(delivery, result))
        {
            result = TimeLimits.Explain(delivery, result, policies.Of(delivery.Effect.Destination));
            string caller = delivery is { Request: not null, Effect.Owner: { } owner } ? $" from {Encoding.UTF8.GetString(owner.Bytes)}" : "";
            string detail = $"attempt {delivery.Attempt} at {delivery.Effect.Id}{caller}: {result.ReasonForLog}";
            failures.ReportDelivery(delivery.Effect.Destination, KindOf(result), detail, result.Fault);
        }
        else
        {
            CountUnreported(delivery, result);
        }

        ended(result);
    });

    /// <summary>An attempt that its entity has cancelled says nothing about the destination.</summary>
    private void CountUnreported(EffectDelivery delivery, DeliveryResult result)
    {
        string destination = delivery.Effect.Destination;
        if (result.Outcome == DeliveryOutcome.Delivered)
        {
            meter?.Count(destination, EndKind.Done);
        }
        else if (IsAnswer(delivery, result))
        {
            meter?.Count(destination, EndKind.Refused);
        }
        else if (delivery.Call is { WasInterrupted: true })
        {
            return;
        }
        else if (delivery.Attempt < policies.Of(destination).MostAttempts)
        {
            meter?.Count(destination, EndKind.Postponed);
        }
        else
        {
            // No attempt follows this pause, so the call has failed.
            meter?.Count(destination, EndKind.Failed, KindOf(result));
        }
    }

    /// <summary>A refusal that an entity waits for, such as a declined card, is the application's business and no failure.</summary>
    private static bool IsAnswer(EffectDelivery delivery, DeliveryResult result) =>
        delivery.MaxAnswerBytes > 0 && result is { Outcome: DeliveryOutcome.Refused, IsInDoubt: false };

    /// <summary>The entity has cancelled the call, or the function has thrown to ask for a pause, as one that polls does.</summary>
    private static bool IsIntended(EffectDelivery delivery, DeliveryResult result) =>
        delivery.Call is { WasInterrupted: true } || (result.Fault is not null && result.RetryAfter > TimeSpan.Zero);

    private static string KindOf(DeliveryResult result) => result switch
    {
        { IsTimeout: true } => "timeout",
        { Fault: { } fault } => fault.GetType().Name,
        { Status: { } status } => $"status {status}",
        { IsInDoubt: true } => "in doubt",
        { Outcome: DeliveryOutcome.Refused } => "refused",
        { Outcome: DeliveryOutcome.Fenced } => "fenced",
        _ => "no success reported",
    };
}
