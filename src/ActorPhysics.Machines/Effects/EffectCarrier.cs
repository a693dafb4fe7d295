using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Effects;
using ActorPhysics.Machines.Effects.Traffic;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Machines.Effects;

/// <summary>
/// Runs deliverers away from the loop, each attempt within the time that the settings give it, and brings their answers back. What the host registered goes before
/// what the settings name. A deliverer that outlasts its attempt is not started again beside itself: the next attempt waits for that run.
/// </summary>
/// <param name="loop">Where answers are taken.</param>
/// <param name="registered">Deliverers that the host gave.</param>
/// <param name="configured">Those that the settings name.</param>
/// <param name="timeout">For an attempt that has no time-out of its own.</param>
/// <param name="time">The clock of that time-out.</param>
internal sealed class EffectCarrier(IEventLoop loop, EffectDeliverers registered, EffectDeliverers configured,
    TimeSpan timeout, TimeProvider time) : IEffectCarrier
{
    private static readonly TimeSpan TimeToUnwind = TimeSpan.FromSeconds(2);

    private readonly DelivererRuns _runs = new();

    /// <summary>Gives each destination its own time-out.</summary>
    [Experimental("APINTERNAL")]
    public Func<string, TimeSpan>? TimeoutOf { get; init; }

    /// <summary>Gives <see cref="DestinationPolicy.ProxyRetries"/> of a destination.</summary>
    [Experimental("APINTERNAL")]
    public Func<string, bool>? ProxyRetries { get; init; }

    /// <summary>
    /// Lets a test host time an attempt out on its own clock. It is called in the attempt's flow, with the source and the length of its limit.
    /// The result is disposed of when the attempt ends.
    /// </summary>
    [Experimental("APINTERNAL")]
    public Func<EffectDelivery, CancellationTokenSource, TimeSpan, IDisposable>? Watch { get; init; }

    public void Carry(EffectDelivery delivery, Action<DeliveryResult> ended)
    {
        ArgumentNullException.ThrowIfNull(delivery);
        if (ProxyRetries?.Invoke(delivery.Effect.Destination) == true)
        {
            delivery = delivery with { ProxyRetries = true };
        }

        // What is left until a deadline may be negative.
        TimeSpan? own = delivery.Timeout < TimeSpan.Zero ? TimeSpan.Zero : delivery.Timeout;
        TimeSpan patience = own ?? TimeoutOf?.Invoke(delivery.Effect.Destination) ?? timeout;
        _ = Task.Run(CarryAsync, CancellationToken.None);

        async Task CarryAsync()
        {
            DeliveryResult result = await AttemptAsync(delivery, patience).ConfigureAwait(false);
            loop.Post(new Answer(ended, result));
        }
    }

    private static async Task<DeliveryResult> RunAsync(DelivererRun run, IEffectDeliverer deliverer, EffectDelivery delivery, CancellationToken token)
    {
        try
        {
            Task<DeliveryResult> StartAsync() => DeliverAsync(deliverer, delivery, token);
            DeliveryResult result = await (delivery.Guard?.Invoke(StartAsync) ?? StartAsync()).ConfigureAwait(false);
            result = result with { Reason = result.Reason ?? "" };
            run.Ended.SetResult(result);
            return result;
        }
        catch (Exception fault)
        {
            run.Ended.SetResult(DeliveryResult.Thrown(fault));
            throw;
        }
    }

    /// <summary>A function, or a deliverer of the application's, refuses by the one response that its HTTP client has shown it.</summary>
    private static async Task<DeliveryResult> DeliverAsync(IEffectDeliverer deliverer, EffectDelivery delivery, CancellationToken token)
    {
        if (delivery.History is not { } history)
        {
            return await deliverer.DeliverAsync(delivery, token).ConfigureAwait(false);
        }

        using var traffic = HttpTraffic.Watch();
        DeliveryResult result;
        try
        {
            result = await deliverer.DeliverAsync(delivery, token).ConfigureAwait(false);
        }
        finally
        {
            traffic.AddTo(history, delivery.KnowsAllCopies);
        }

        return history.HasMisledDeliverer && result is { Outcome: DeliveryOutcome.Refused, IsInDoubt: false }
            ? result.WithDoubt()
            : result;
    }

    private async Task<DeliveryResult> AttemptAsync(EffectDelivery delivery, TimeSpan patience)
    {
        string destination = delivery.Effect.Destination;
        if (!registered.TryGet(destination, out IEffectDeliverer? deliverer) && !configured.TryGet(destination, out deliverer))
        {
            string reason = $"no deliverer for '{destination}' is registered on this node";
            return delivery.IsUnknownToBuild ? DeliveryResult.NotStarted(reason) : DeliveryResult.Failed(reason);
        }

        using var limit = new CancellationTokenSource(patience, time);
        using IDisposable? watch = Watch?.Invoke(delivery, limit, patience);
        if (!_runs.TryBegin(delivery, out DelivererRun run))
        {
            return await JoinAsync(run, delivery.History, limit.Token).ConfigureAwait(false)
                ?? DeliveryResult.TimedOut($"no answer within {patience}; an earlier attempt still runs");
        }

        // The deliverer's token has no timer of its own: a callback that throws on a timer's thread ends the process.
        var cancellation = CancellationTokenSource.CreateLinkedTokenSource(delivery.Call?.Aborted ?? CancellationToken.None);
        DeliveryResult result;
        try
        {
            // A deliverer that blocks or does not listen is not waited for either.
            result = await DelivererFlowContext.RunAsync(() => RunAsync(run, deliverer, delivery, cancellation.Token), limit.Token)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            _ = _runs.KeepSuccessAsync(run);
            _ = cancellation.CancelAsync();
            if (delivery.HoldsPlace)
            {
                // The next call must not overlap with a function that is still closing its request.
                watch?.Dispose();
                Task unwinding = run.Ended.Task.WaitAsync(TimeToUnwind, time, CancellationToken.None);
                await unwinding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return DeliveryResult.TimedOut($"no answer within {patience}");
        }
        catch (OperationCanceledException) when (delivery.Call?.AbortReason is { } reason)
        {
            result = DeliveryResult.Failed(reason);
        }
        catch (Exception fault)
        {
            result = DeliveryResult.Thrown(fault);
        }

        _runs.Forget(run);
        return result;
    }

    /// <summary>Waits for the run of an earlier attempt. Null if it outlasts this attempt too.</summary>
    private async Task<DeliveryResult?> JoinAsync(DelivererRun run, AttemptHistory? history, CancellationToken limit)
    {
        // The run reports to its own history. To any other it is an attempt of unknown outcome.
        bool isOfOtherHistory = history is not null && history != run.History;
        if (isOfOtherHistory)
        {
            history!.Begin();
        }

        await ((Task)run.Ended.Task.WaitAsync(limit)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!run.Ended.Task.IsCompleted)
        {
            return null;
        }

        _runs.Forget(run);
        DeliveryResult result = await run.Ended.Task.ConfigureAwait(false);
        if (result.Outcome == DeliveryOutcome.Delivered)
        {
            history?.NoteAccepted();
        }

        return isOfOtherHistory && result.Outcome == DeliveryOutcome.Refused ? DeliveryResult.Failed(result.Reason) : result;
    }

    private sealed class Answer(Action<DeliveryResult> ended, DeliveryResult result) : ILoopWork
    {
        public void RunOnLoop() => ended(result);
    }
}
