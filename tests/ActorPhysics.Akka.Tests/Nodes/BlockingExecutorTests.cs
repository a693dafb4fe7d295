using ActorPhysics.Akka.Loops;
using ActorPhysics.Hosting.Loops;
using Akka.Dispatch;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Akka.Tests.Nodes;

public sealed class BlockingExecutorTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly BlockingExecutor _executor = new("test", threads: 1, isBackground: true);
    private readonly EventLoop _sockets = new(new EventLoopOptions(), NullLogger.Instance);

    public void Dispose() => _executor.Shutdown();

    [Fact]
    public async Task Mailboxes_and_sockets_share_the_thread_and_the_mailboxes_outlive_the_sockets()
    {
        Assert.True(await RunAsync(_executor, () => BlockingExecutor.TryHost(_sockets)));
        Thread shared = await _sockets.InvokeAsync(() => Thread.CurrentThread).WaitAsync(Patience);
        await Parallel.ForAsync(0, 5000, async (_, _) => Assert.Same(shared, await RunAsync(_executor, () => Thread.CurrentThread)));

        Assert.True(await RunAsync(_executor, StopSockets));

        Assert.Same(shared, await RunAsync(_executor, () => Thread.CurrentThread));
    }

    [Fact]
    public async Task Stopping_a_loop_that_has_not_run_yet_starts_no_mailbox_inside_another()
    {
        bool hasNextRun = false;
        Task<bool> next = Task.FromResult(false);

        Assert.True(await RunAsync(_executor, () =>
        {
            next = RunAsync(_executor, () => hasNextRun = true);
            return BlockingExecutor.TryHost(_sockets) && StopSockets() && !hasNextRun;
        }));

        Assert.True(await next);
    }

    [Fact]
    public async Task An_executor_with_several_threads_hosts_no_loop()
    {
        var pool = new BlockingExecutor("pool", threads: 2, isBackground: true);

        Assert.False(await RunAsync(pool, () => BlockingExecutor.TryHost(_sockets)));

        pool.Shutdown();
        _sockets.Dispose();
    }

    private static Task<T> RunAsync<T>(BlockingExecutor executor, Func<T> work)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        executor.Execute(new ActionRunnable(() => result.SetResult(work())));
        return result.Task.WaitAsync(Patience);
    }

    /// <summary>Returns whether their loop has ended at once.</summary>
    private bool StopSockets()
    {
        _sockets.Stop();
        return _sockets.Completion.IsCompletedSuccessfully;
    }
}
