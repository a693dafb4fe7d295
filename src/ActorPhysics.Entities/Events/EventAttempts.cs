using ActorPhysics.Client;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Events;

/// <summary>Runs the function of a consumer or a projection, so that an operator can see it and skip its event.</summary>
internal sealed partial class EventAttempts(EntityClient entities, ConsumerId id, ConsumerProgress progress)
{
    private static readonly TimeSpan LookPeriod = TimeSpan.FromSeconds(2);

    private readonly SkipMarks _marks = new(entities.Caller, id, entities.Timeout);

    public ConsumerProgress Progress => progress;

    /// <summary>Throws what the function throws. False if the event was skipped while the function ran, which it may still do.</summary>
    public Task<bool> RunAsync(StoredEvent stored, Func<CancellationToken, Task> handle, CancellationToken cancellation) =>
        RunAsync(stored, forEvent: stored, handle, cancellation);

    /// <summary>Tries an event for the sake of another. It is abandoned if either is skipped.</summary>
    public async Task<bool> RunAsync(StoredEvent stored, StoredEvent forEvent, Func<CancellationToken, Task> handle, CancellationToken cancellation)
    {
        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        progress.BeginStep(stored);
        try
        {
            Task work = HandleAsync(abandon.Token);
            while (!await HasEndedWithinAsync(work, LookPeriod).ConfigureAwait(false))
            {
                if (await IsSkippedAsync(stored).ConfigureAwait(false)
                    || (forEvent != stored && await IsSkippedAsync(forEvent).ConfigureAwait(false)))
                {
                    Task cancelled = entities.Caller.Runtime.CancelAsync(abandon);
                    await HasEndedWithinAsync(Task.WhenAll(cancelled, work), LookPeriod).ConfigureAwait(false);
                    return false;
                }
            }

            await work.ConfigureAwait(false);
            return true;
        }
        finally
        {
            progress.BeginStep();
        }

        async Task HandleAsync(CancellationToken token)
        {
            // The function may block.
            await entities.Services.Flows.SwitchThread();
            await handle(token).ConfigureAwait(false);
        }
    }

    /// <summary>Ask only about an event that has failed or hangs. A rebuild with mended code then applies it after all.</summary>
    public async Task<bool> IsSkippedAsync(StoredEvent stored)
    {
        try
        {
            bool isSkipped = await _marks.HasAsync(stored.Row).ConfigureAwait(false);
            if (isSkipped && entities.Caller.Consumers.Logger is { } logger)
            {
                Skipped(logger, id, stored.Row.Number, stored.Key.ToStringUtf8());
            }

            return isSkipped;
        }
        catch (RequestException)
        {
            // The function's own failure matters more, and the next attempt asks again.
            return false;
        }
    }

    public async Task<bool> HasEndedWithinAsync(Task work, TimeSpan time)
    {
        await work.WaitAsync(time, entities.Caller.Clock, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return work.IsCompleted;
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The {Consumer} skips event {Number} of '{Entity}', as an operator has ordered")]
    private static partial void Skipped(ILogger logger, ConsumerId consumer, long number, string entity);
}
