namespace ActorPhysics.Entities.Keys;

/// <summary>
/// Lets asynchronous code pass one at a time, in the order of arrival. Unlike a semaphore it needs no thread pool,
/// which the simulator lacks. Thread-safe.
/// </summary>
internal sealed class Turns
{
    private Task _last = Task.CompletedTask;

    public async Task<Turn> TakeAsync()
    {
        var done = new TaskCompletionSource();
        await Interlocked.Exchange(ref _last, done.Task).ConfigureAwait(false);
        return new Turn(done);
    }

    internal readonly struct Turn(TaskCompletionSource done) : IDisposable
    {
        public void Dispose() => done.SetResult();
    }
}
