namespace ActorPhysics.Client;

/// <summary>Keeps a client on the one thread that runs what is posted.</summary>
internal abstract class SingleThreadRuntime : ClientRuntime
{
    public abstract override void Post(Action work);

    // A cancelled Task.Delay would continue on the thread pool.
    public override Task DelayAsync(TimeSpan delay, TimeProvider clock, CancellationToken cancellation) =>
        Task.Delay(delay, clock, CancellationToken.None).WaitAsync(cancellation);

    public override Task CancelAsync(CancellationTokenSource source)
    {
        var done = new TaskCompletionSource();
        Post(source.Cancel);
        Post(done.SetResult);
        return done.Task;
    }
}
