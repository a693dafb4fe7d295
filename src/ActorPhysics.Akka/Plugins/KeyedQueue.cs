namespace ActorPhysics.Akka.Plugins;

/// <summary>Runs the operations of one key in the order of their calls, each after the one before has ended. Thread-safe.</summary>
internal sealed class KeyedQueue
{
    private readonly Dictionary<string, Task> _tails = new(StringComparer.Ordinal);

    public async Task<T> RunAsync<T>(string key, Func<Task<T>> operation)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task previous;
        lock (_tails)
        {
            previous = _tails.GetValueOrDefault(key, Task.CompletedTask);
            _tails[key] = ended.Task;
        }

        try
        {
            await previous.ConfigureAwait(false);
            return await operation().ConfigureAwait(false);
        }
        finally
        {
            lock (_tails)
            {
                if (_tails[key] == ended.Task)
                {
                    _tails.Remove(key);
                }
            }

            ended.SetResult();
        }
    }
}
