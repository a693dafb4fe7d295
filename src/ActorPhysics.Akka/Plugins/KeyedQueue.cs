using System.Runtime.InteropServices;

namespace ActorPhysics.Akka.Plugins;

/// <summary>Runs the operations of one key in the order of their calls, each after the one before has ended. Thread-safe.</summary>
internal sealed class KeyedQueue
{
    // A key is here while one of its operations runs. Null: no other has had to wait.
    private readonly Dictionary<string, Queue<TaskCompletionSource>?> _waiting = new(StringComparer.Ordinal);

    public async Task<T> RunAsync<T>(string key, Func<Task<T>> operation)
    {
        await EnterAsync(key).ConfigureAwait(false);
        try
        {
            return await operation().ConfigureAwait(false);
        }
        finally
        {
            Exit(key);
        }
    }

    /// <summary>Completes when it is the caller's turn. <see cref="Exit"/> must follow.</summary>
    public Task EnterAsync(string key)
    {
        lock (_waiting)
        {
            ref Queue<TaskCompletionSource>? waiting = ref CollectionsMarshal.GetValueRefOrAddDefault(_waiting, key, out bool isBusy);
            if (!isBusy)
            {
                return Task.CompletedTask;
            }

            var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            (waiting ??= new()).Enqueue(turn);
            return turn.Task;
        }
    }

    public void Exit(string key)
    {
        lock (_waiting)
        {
            if (_waiting.Remove(key, out Queue<TaskCompletionSource>? waiting) && waiting is { Count: > 0 })
            {
                _waiting.Add(key, waiting);
                waiting.Dequeue().SetResult();
            }
        }
    }
}
