using System.Runtime.ExceptionServices;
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

        // A task that blocks on the result is no continuation of it. On a thread that has not borrowed the turn, the running task is not the body's.
        Task? caller = body.Borrower == Thread.CurrentThread ? TaskObservation.Running : null;

        // It forgets its continuations when it completes, a moment before Task.Run begins to wait for the task that it has returned.
        Task[] callers = caller is null ? [] : [.. TaskObservation.WithDependents(caller)];
        _ = call.ContinueWith(
            _ => body.Post(() => Deliver(call, result, callers)),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
        return result.Task;
    }

    /// <summary>Throws the first failure that the body has not seen. Call it after the body has ended.</summary>
    public void ThrowUnseenFailure()
    {
        lock (_suspects)
        {
            bool isUnderWay = _suspects.Exists(task => !task.IsCompleted);
            if (_suspects.Find(TaskObservation.HasUnseenFailure) is { } failed)
            {
                ExceptionDispatchInfo.Throw(failed.Exception!.Flatten().InnerException ?? failed.Exception);
            }

            if (isUnderWay)
            {
                throw new InvalidOperationException("The transaction's body has returned before a task whose call has failed. Await every task.");
            }
        }
    }

    private void Deliver<T>(Task<T> call, TaskCompletionSource<T> result, Task[] callers)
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
                _suspects.AddRange(callers.SelectMany(TaskObservation.WithDependents));
            }

            result.SetException(fault);
        }

        if (!body.HasEnded)
        {
            Interlocked.Decrement(ref _open);
        }
    }
}
