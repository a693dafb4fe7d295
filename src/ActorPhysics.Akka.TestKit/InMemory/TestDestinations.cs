using System.Collections.Concurrent;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Effects;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>The destinations of one call of <see cref="InMemoryExtensions.ReplaceDestinations"/>.</summary>
internal sealed record StandIns(EffectDeliverers Deliverers);

/// <summary>
/// The destinations of a node in memory. The time-out of an attempt runs in real time, so one that outlasts its call's deadline on the test's clock
/// is ended here. Thread-safe.
/// </summary>
internal sealed class TestDestinations
{
    private readonly ConcurrentDictionary<EffectId, TaskCompletionSource> _deadlines = [];

    /// <summary>Whether an attempt failed only because of <see cref="EndAtDeadline"/>.</summary>
    public static bool IsDeadline(Exception? fault) => fault is DeadlinePassedException;

    /// <param name="sources">A later one goes before an earlier one.</param>
    /// <param name="forbidden">The destinations that must not be called.</param>
    public void Fill(EffectDeliverers target, IEnumerable<EffectDeliverers> sources, IEnumerable<string> forbidden)
    {
        Dictionary<string, IEffectDeliverer> deliverers = new(StringComparer.Ordinal);
        foreach (EffectDeliverers source in sources)
        {
            foreach (string name in source.Names)
            {
                source.TryGet(name, out IEffectDeliverer? deliverer);
                deliverers[name] = deliverer!;
            }

            foreach ((string name, DestinationPolicy policy) in source.Policies)
            {
                target.SetPolicy(name, policy);
            }
        }

        foreach (string name in forbidden)
        {
            deliverers[name] = new DelegateDeliverer((_, _) => throw RealSystems.NotReplaced(name));
        }

        foreach ((string name, IEffectDeliverer deliverer) in deliverers)
        {
            target.Add(name, (delivery, cancellation) => DeliverAsync(deliverer, delivery, cancellation));
        }
    }

    /// <summary>Does nothing unless an attempt at the call runs.</summary>
    public void EndAtDeadline(EffectId call) => _deadlines.GetValueOrDefault(call)?.TrySetResult();

    private async Task<DeliveryResult> DeliverAsync(IEffectDeliverer deliverer, EffectDelivery delivery, CancellationToken cancellation)
    {
        var deadline = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var run = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        _deadlines[delivery.Effect.Id] = deadline;
        try
        {
            Task<DeliveryResult> attempt = deliverer.DeliverAsync(delivery, run.Token);
            if (await Task.WhenAny(attempt, deadline.Task).ConfigureAwait(false) == attempt)
            {
                return await attempt.ConfigureAwait(false);
            }

            await run.CancelAsync().ConfigureAwait(false);
            throw new DeadlinePassedException();
        }
        finally
        {
            _deadlines.TryRemove(KeyValuePair.Create(delivery.Effect.Id, deadline));
        }
    }

    private sealed class DeadlinePassedException() : TimeoutException("no answer by the call's deadline");
}
