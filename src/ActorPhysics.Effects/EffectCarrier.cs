using System.ComponentModel;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Effects;

/// <summary>
/// Runs deliverers away from the loop, each attempt within the time that the settings give it, and brings their answers back. What the host registered goes before
/// what the settings name.
/// </summary>
/// <param name="loop">Where answers are taken.</param>
/// <param name="registered">Deliverers that the host gave.</param>
/// <param name="configured">Those that the settings name.</param>
/// <param name="timeout">For one attempt.</param>
/// <param name="time">The clock of that time-out.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class EffectCarrier(IEventLoop loop, EffectDeliverers registered, EffectDeliverers configured, TimeSpan timeout, TimeProvider time) : IEffectCarrier
{
    public void Carry(EffectDelivery delivery, Action<DeliveryResult> ended) => _ = Task.Run(async () =>
    {
        DeliveryResult result = await AttemptAsync(delivery).ConfigureAwait(false);
        loop.Post(new Answer(ended, result));
    });

    private async Task<DeliveryResult> AttemptAsync(EffectDelivery delivery)
    {
        string destination = delivery.Effect.Destination;
        if (!registered.TryGet(destination, out IEffectDeliverer? deliverer) && !configured.TryGet(destination, out deliverer))
        {
            return DeliveryResult.Failed($"no deliverer for '{destination}' is registered on this node");
        }

        // The deliverer's token has no timer of its own: a callback that throws on a timer's thread ends the process.
        using var limit = new CancellationTokenSource(timeout, time);
        var cancellation = new CancellationTokenSource();
        try
        {
            // A deliverer that blocks or does not listen is not waited for either.
            DeliveryResult result =
                await DeliveryContext.RunAsync(() => deliverer.DeliverAsync(delivery, cancellation.Token), limit.Token).ConfigureAwait(false);
            return result with { Reason = result.Reason ?? "" };
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            _ = cancellation.CancelAsync();
            return DeliveryResult.Failed($"no answer within {timeout}");
        }
        catch (Exception fault)
        {
            return DeliveryResult.Failed($"{fault.GetType().Name}: {fault.Message}");
        }
    }

    private sealed class Answer(Action<DeliveryResult> ended, DeliveryResult result) : ILoopWork
    {
        public void RunOnLoop() => ended(result);
    }
}
