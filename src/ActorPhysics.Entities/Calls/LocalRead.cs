namespace ActorPhysics.Entities.Calls;

/// <summary>A read that its caller hands to a replica of its own node. Its result is null if the leader must be asked. Thread-safe.</summary>
internal abstract class LocalRead<TResult>(EntityCaller caller)
    where TResult : class
{
    private readonly TaskCompletionSource<TResult?> _ended =
        new(caller.Client.Options.InlineContinuations ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<TResult?> Result => _ended.Task;

    public abstract void Start();

    /// <summary>The caller stops waiting. Returns false if the application's code has begun to run for it.</summary>
    /// <param name="isLate">False if the caller was cancelled.</param>
    public abstract bool TryWithdraw(bool isLate);

    public abstract void Count(bool isServed);

    /// <summary>The caller never continues on this thread.</summary>
    public void End(TResult? result)
    {
        if (caller.Client.Options.InlineContinuations)
        {
            EndOnCallersThread(result);
        }
        else
        {
            _ended.TrySetResult(result);
        }
    }

    private void EndOnCallersThread(TResult? result) => caller.Runtime.Post(() => _ended.TrySetResult(result));
}
