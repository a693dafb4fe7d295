using ActorPhysics.Entities.Flows;

namespace ActorPhysics.Entities.Calls;

/// <summary>Hands the results of calls to a transaction's body, and knows which of them the body has ignored. Thread-safe.</summary>
internal sealed class TransactionCalls(Flow body)
{
    // Failed calls, and the tasks that waited for them.
    private readonly List<Task> _suspects = [];
    private int _open;

    /// <summary>Whether the body has ended before one of its calls.</summary>
    public bool HasOpenCalls => Volatile.Read(ref _open) > 0;

    /// <summary>Returns the task to give to the body.</summary>
    public Task<T> Track<T>(Task<T> call)
    {
        if (call.IsCompletedSuccessfully)
        {
            return call;
        }

        // The result comes in a later step, so that those who await it have said so by then.
        body.BorrowTurn();
        Interlocked.Increment(ref _open);
        var result = new TaskCompletionSource<T>();
        _ = call.ContinueWith(
            _ => body.Post(() => Deliver(call, result)), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        return result.Task;
    }

    /// <summary>Throws the first failure that the body has not seen. Call it after the body has ended.</summary>
    public void ThrowUnseenFailure()
    {
        lock (_suspects)
        {
            if (_suspects.Find(TaskObservation.HasUnseenFailure) is { } failed)
            {
                failed.GetAwaiter().GetResult();
            }
        }
    }

    private void Deliver<T>(Task<T> call, TaskCompletionSource<T> result)
    {
        try
        {
            result.SetResult(call.GetAwaiter().GetResult());
        }
        catch (Exception fault)
        {
            lock (_suspects)
            {
                _suspects.AddRange(TaskObservation.WithDependents(result.Task));
            }

            result.SetException(fault);
        }

        if (!body.HasEnded)
        {
            Interlocked.Decrement(ref _open);
        }
    }
}
