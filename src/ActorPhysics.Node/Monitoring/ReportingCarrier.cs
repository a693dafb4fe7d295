using ActorPhysics.Actors.Ports;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Hosting.Monitoring;

/// <summary>Reports every attempt that does not deliver its effect. Used on the loop.</summary>
internal sealed class ReportingCarrier(IEffectCarrier carrier, IFailureLog failures) : IEffectCarrier
{
    public void Carry(EffectDelivery delivery, Action<DeliveryResult> ended) => carrier.Carry(delivery, result =>
    {
        if (result.Outcome != DeliveryOutcome.Delivered && !IsAnswer(delivery, result))
        {
            string detail = $"attempt {delivery.Attempt} at {delivery.IdempotencyKey}: {result.Reason}";
            failures.Report($"Delivery to '{delivery.Effect.Destination}'", KindOf(result), detail, result.Fault);
        }

        ended(result);
    });

    /// <summary>A refusal that an entity waits for, such as a declined card, is the application's business and no failure.</summary>
    private static bool IsAnswer(EffectDelivery delivery, DeliveryResult result) =>
        delivery.MaxAnswerBytes > 0 && result is { Outcome: DeliveryOutcome.Refused, IsInDoubt: false };

    private static string KindOf(DeliveryResult result) => result switch
    {
        { Fault: { } fault } => fault.GetType().Name,
        { Status: { } status } => $"status {status}",
        { IsInDoubt: true } => "in doubt",
        { Outcome: DeliveryOutcome.Refused } => "refused",
        { Outcome: DeliveryOutcome.Fenced } => "fenced",
        _ => "no success reported",
    };
}
