using System.Runtime.ExceptionServices;
using ActorPhysics.Client;
using ActorPhysics.Entities.Flows;

namespace ActorPhysics.Entities.Transactions;

/// <summary>Hands the results of calls to a transaction's body, and knows which of them the body has ignored. Thread-safe.</summary>
internal sealed class TransactionCalls(Flow body)
{
    // What this thread continues for a body: an async method, or a delegate that leads to one.
    [ThreadStatic]
    private static (TransactionCalls? Calls, object? Continuation) _running;

    // The calls, and the tasks that made them or waited for them. One that has succeeded is of no more interest.
    private readonly List<Task> _suspects = [];
    private int _open;
    private volatile Exception? _firstFailure;

    /// <summary>Whether the body has ended before one of its calls.</summary>
    public bool HasOpenCalls => Volatile.Read(ref _open) > 0;

    /// <summary>Returns the task to give to the body.</summary>
    public Task<T> Track<T>(Task<T> call)
    {
        // The simulator has one thread, on which a body could not block for a later step.
        if (call.IsCompletedSuccessfully && body is { IsSimulated: true, HasEnded: false })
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

        // The method that makes the call may block on it, or await it only after it has ended.
        Suspect(_running is { Continuation: { } method } && _running.Calls == this ? Unfinished(method) : []);
        _ = call.ContinueWith(
            _ => body.Post(() => Deliver(call, result, callers)),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
        return result.Task;
    }

    /// <summary>An await of a task that has failed already leaves no trace but that the failure is seen. It then passes to this method.</summary>
    public void RunContinuation(SendOrPostCallback callback, object? continuation)
    {
        Task[] unseen;
        lock (_suspects)
        {
            unseen = [.. _suspects.Where(TaskObservation.HasUnseenFailure)];
        }

        Task[] heirs = unseen is [] || continuation is null ? [] : Unfinished(continuation);
        (TransactionCalls?, object?) outer = _running;
        _running = (this, continuation);
        try
        {
            callback(continuation);
        }
        finally
        {
            _running = outer;
        }

        Suspect(Array.TrueForAll(unseen, TaskObservation.HasUnseenFailure) ? [] : heirs);
    }

    /// <summary>
    /// Waits for the tasks that have used the calls and outlive the body, since one of them may yet fail or make another call. It returns early
    /// once the transaction cannot commit anyway.
    /// </summary>
    public async Task WaitForLeftTasksAsync(TimeLimit limit, TimeProvider clock, CancellationToken cancellation)
    {
        while (!limit.IsPast && LeftTasks() is [var left, ..])
        {
            // An await of the task itself would count as seeing its failure.
            var ended = new TaskCompletionSource();
            _ = left.ContinueWith(_ => Signal(ended), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            await ended.Task.WaitAsync(limit.Remaining, clock, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
        }

        static void Signal(TaskCompletionSource ended)
        {
            using var scope = ContextScope.None();
            ended.SetResult();
        }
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

            if (_firstFailure is { } failure)
            {
                throw new InvalidOperationException(
                    "A call has failed, and the transaction cannot tell whether its body has handled that. "
                    + $"Nothing changed. To go on after a refusal, call {nameof(EntityRef.AskOrRefusalAsync)} in place of catching the exception.",
                    failure);
            }

            // An open call has a message of its own.
            if (isUnderWay && !HasOpenCalls)
            {
                throw new InvalidOperationException("A task that has used the transaction's calls did not end in time. Await every task.");
            }
        }
    }

    private static Task[] Unfinished(object continuation) => [.. TaskObservation.WithDependents(continuation).Where(each => !each.IsCompleted)];

    private Task[] LeftTasks()
    {
        lock (_suspects)
        {
            return HasOpenCalls || _suspects.Exists(TaskObservation.HasUnseenFailure) ? [] : [.. _suspects.Where(task => !task.IsCompleted)];
        }
    }

    private void Suspect(Task[] tasks)
    {
        if (tasks is [])
        {
            return;
        }

        lock (_suspects)
        {
            _suspects.RemoveAll(each => each.IsCompletedSuccessfully);
            _suspects.AddRange([.. tasks.Except(_suspects)]);
        }
    }

    private void Deliver<T>(Task<T> call, TaskCompletionSource<T> result, Task[] callers)
    {
        Suspect([.. TaskObservation.WithDependents(result.Task), .. callers.SelectMany(TaskObservation.WithDependents)]);
        try
        {
            result.SetResult(call.GetAwaiter().GetResult());
        }
        catch (Exception fault)
        {
            _firstFailure ??= fault;
            result.SetException(fault);
        }

        if (!body.HasEnded)
        {
            Interlocked.Decrement(ref _open);
        }
    }
}
