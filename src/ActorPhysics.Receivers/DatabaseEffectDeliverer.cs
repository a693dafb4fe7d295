using ActorPhysics.Actors.Ports;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Receivers;

/// <summary>
/// Carries effects out in a database itself, with no service in between: the receiver's table and the receipt change in one transaction. What
/// <paramref name="work"/> answers with a status of 400 or above counts as refused for good.
/// </summary>
/// <param name="source">Names the cluster to the receipts, for instance by its id.</param>
/// <param name="work">See <see cref="FencedReceiver.ReceiveAsync"/>.</param>
public sealed class DatabaseEffectDeliverer(
    FencedReceiver receiver, string source, Func<EffectDelivery, IReceiptTransaction, CancellationToken, Task<EffectAnswer>> work) : IEffectDeliverer
{
    private const int FirstRefusal = 400;

    public async Task<DeliveryResult> DeliverAsync(EffectDelivery delivery, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(delivery);
        var effect = new IncomingEffect(
            source, delivery.Key, delivery.Token, delivery.Effect.EmittedAt, delivery.Effect.Payload)
        {
            Certificate = delivery.Certificate,
        };
        Receipt receipt = await receiver.ReceiveAsync(effect, (transaction, token) => work(delivery, transaction, token), cancellation).ConfigureAwait(false);
        return receipt.Verdict switch
        {
            ReceiptVerdict.CarriedOut or ReceiptVerdict.Repeated => ResultOf(receipt.Answer!, delivery),
            ReceiptVerdict.Fenced => DeliveryResult.Fenced(receipt.Detail),
            ReceiptVerdict.TooOld or ReceiptVerdict.KeyReused => DeliveryResult.InDoubt(receipt.Detail),
            _ => DeliveryResult.Refused(receipt.Detail),
        };
    }

    private static DeliveryResult ResultOf(EffectAnswer answer, EffectDelivery delivery)
    {
        bool isDone = answer.Status < FirstRefusal;
        DeliveryResult result = isDone ? DeliveryResult.Delivered : DeliveryResult.Refused($"answered {answer.Status}");
        return !delivery.WantsAnswer() || (isDone && answer.Body.IsEmpty)
            ? result
            : result with { Answer = answer.Body, Status = answer.Status, MediaType = answer.ContentType };
    }
}
