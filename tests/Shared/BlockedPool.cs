namespace ActorPhysics.Testing;

/// <summary>Blocks every thread of the .NET pool, and lets it start no more. The test's class must run alone.</summary>
internal static class BlockedPool
{
    /// <param name="test">Runs on a thread of its own, and must wait by blocking.</param>
    public static Task RunAsync(Action test) =>
        Task.Factory.StartNew(() => Run(test), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public static T ResultOf<T>(Task<T> task)
    {
        Assert.True(Task.WaitAny([task], Eventually.Patience / 2) == 0, "This did not end without the thread pool.");
        return task.GetAwaiter().GetResult();
    }

    private static void Run(Action test)
    {
        ThreadPool.GetMinThreads(out int min, out int minForIo);
        ThreadPool.GetMaxThreads(out int max, out int maxForIo);
        int limit = Math.Max(Math.Max(min, Environment.ProcessorCount), ThreadPool.ThreadCount);
        var released = new ManualResetEventSlim();
        Assert.True(ThreadPool.SetMaxThreads(limit, maxForIo) && ThreadPool.SetMinThreads(limit, minForIo));
        try
        {
            for (int i = 0; i < 4 * limit; i++)
            {
                ThreadPool.QueueUserWorkItem(_ => released.Wait(CancellationToken.None));
            }

            Assert.True(SpinWait.SpinUntil(IsFull, Eventually.Patience));
            Task witness = Task.Run(static () => { });
            test();
            Assert.False(witness.IsCompleted, "The pool was not blocked.");
        }
        finally
        {
            ThreadPool.SetMaxThreads(max, maxForIo);
            ThreadPool.SetMinThreads(min, minForIo);
            released.Set();
        }
    }

    private static bool IsFull()
    {
        ThreadPool.GetAvailableThreads(out int available, out _);
        return available == 0;
    }
}
