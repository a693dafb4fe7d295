using ActorPhysics.Actors.Ports;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Machines.Effects;

/// <summary>One call of a deliverer. It may outlast the attempt that began it.</summary>
internal sealed class DelivererRun(EffectId key, AttemptHistory? history)
{
    public EffectId Key { get; } = key;

    public AttemptHistory? History { get; } = history;

    public TaskCompletionSource<DeliveryResult> Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>The deliverers that run on this node, and the successes that came too late for their attempts, by idempotency key. Thread-safe.</summary>
internal sealed class DelivererRuns
{
    // A success that is forgotten costs only one more run under the same key.
    private const long MaxKeptBytes = 16 * 1024 * 1024;
    private const int OverheadBytes = 1024;

    private readonly Lock _gate = new();
    private readonly Dictionary<EffectId, DelivererRun> _runs = [];
    private readonly Queue<(DelivererRun Run, long Bytes)> _keptOldestFirst = new();
    private long _keptBytes;

    /// <summary>Returns false, with the earlier run, if the key has one that still runs or whose success no attempt has taken.</summary>
    public bool TryBegin(EffectDelivery delivery, out DelivererRun run)
    {
        lock (_gate)
        {
            if (_runs.TryGetValue(delivery.Effect.Id, out DelivererRun? earlier))
            {
                run = earlier;
                return false;
            }

            run = new DelivererRun(delivery.Effect.Id, delivery.History);
            _runs.Add(run.Key, run);
            return true;
        }
    }

    /// <summary>An attempt has taken the run's result.</summary>
    public void Forget(DelivererRun run)
    {
        lock (_gate)
        {
            if (_runs.GetValueOrDefault(run.Key) == run)
            {
                _runs.Remove(run.Key);
            }
        }
    }

    /// <summary>The run's own attempt has timed out. Keeps its result for the next attempt, if that turns out to be a success.</summary>
    public async Task KeepSuccessAsync(DelivererRun run)
    {
        DeliveryResult result = await run.Ended.Task.ConfigureAwait(false);
        if (result.Outcome != DeliveryOutcome.Delivered)
        {
            Forget(run);
            return;
        }

        lock (_gate)
        {
            long bytes = OverheadBytes + result.Answer.Length;
            _keptOldestFirst.Enqueue((run, bytes));
            _keptBytes += bytes;
            while (_keptBytes > MaxKeptBytes)
            {
                (DelivererRun oldest, long freed) = _keptOldestFirst.Dequeue();
                _keptBytes -= freed;
                Forget(oldest);
            }
        }
    }
}
