using ActorPhysics.Akka.Loops;
using ActorPhysics.Nodes.Loops;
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
        SharedLoop loop = Assert.IsType<SharedLoop>(await RunAsync(_executor, () => BlockingExecutor.TryHost(_sockets)));
        Thread shared = await RunAsync(_executor, () => Thread.CurrentThread);
        List<Thread> runners = [];
        for (int i = 0; i < 2000; i++)
        {
            runners.Add(await (await RunAsync(_executor, () => _sockets.InvokeAsync(() => Thread.CurrentThread))).WaitAsync(Patience));
        }

        Assert.Contains(shared, runners);
        Assert.True(await RunAsync(_executor, () => Stop(loop)));
        Assert.Same(shared, await RunAsync(_executor, () => Thread.CurrentThread));
    }

    [Fact]
    public async Task The_sockets_are_served_while_a_mailbox_blocks_the_thread()
    {
        SharedLoop loop = Assert.IsType<SharedLoop>(await RunAsync(_executor, () => BlockingExecutor.TryHost(_sockets)));
        using var served = new ManualResetEventSlim();

        Assert.True(await RunAsync(_executor, () =>
        {
            _ = _sockets.InvokeAsync(served.Set);
            return served.Wait(Patience) && Stop(loop);
        }));
    }

    [Fact]
    public async Task An_executor_with_several_threads_hosts_no_loop()
    {
        var pool = new BlockingExecutor("pool", threads: 2, isBackground: true);

        Assert.Null(await RunAsync(pool, () => BlockingExecutor.TryHost(_sockets)));

        pool.Shutdown();
        _sockets.Dispose();
    }

    private static Task<T> RunAsync<T>(BlockingExecutor executor, Func<T> work)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        executor.Execute(new ActionRunnable(() => result.SetResult(work())));
        return result.Task.WaitAsync(Patience);
    }

    /// <summary>Returns whether the loop has ended at once.</summary>
    private bool Stop(SharedLoop loop)
    {
        loop.Stop();
        return _sockets.Completion.IsCompletedSuccessfully;
    }
}
