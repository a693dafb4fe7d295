using ActorPhysics.Hosting.Loops;
using Akka.Configuration;
using Akka.Dispatch;

namespace ActorPhysics.Akka.Loops;

/// <summary>Named as the <c>executor</c> of a dispatcher.</summary>
internal sealed class BlockingExecutorConfigurator(Config config, IDispatcherPrerequisites prerequisites) : ExecutorServiceConfigurator(config, prerequisites)
{
    public override ExecutorService Produce(string id) => new BlockingExecutor(
        id, Config.GetInt("dedicated-thread-pool.thread-count"), !"foreground".Equals(Config.GetString("dedicated-thread-pool.threadtype"), StringComparison.OrdinalIgnoreCase));
}

/// <summary>
/// Dedicated threads that sleep as soon as they are idle. Those of Akka's fork-join executor yield many times first, which on a busy machine costs CPU time
/// and puts them behind every other runnable thread.
/// </summary>
internal sealed class BlockingExecutor : ExecutorService
{
    private readonly Lock _gate = new();
    private readonly Queue<IRunnable> _work = new();
    private readonly Stack<ThreadNap> _idle = new();
    private bool _isShutDown;

    public BlockingExecutor(string id, int threads, bool isBackground)
        : base(id)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(threads);
        for (int i = 0; i < threads; i++)
        {
            new Thread(Run) { Name = id, IsBackground = isBackground }.UnsafeStart();
        }
    }

    public override void Execute(IRunnable run)
    {
        ThreadNap? sleeper;
        lock (_gate)
        {
            _work.Enqueue(_isShutDown ? throw new RejectedExecutionException($"{Id} is shut down") : run);
            _idle.TryPop(out sleeper);
        }

        sleeper?.End();
    }

    public override void Shutdown()
    {
        lock (_gate)
        {
            _isShutDown = true;
            while (_idle.TryPop(out ThreadNap? sleeper))
            {
                sleeper.End();
            }
        }
    }

    private void Run()
    {
        using var nap = ThreadNap.Create();
        while (Take(nap) is { } work)
        {
            try
            {
                work.Run();
            }
            catch (Exception fault)
            {
                // Mailboxes handle the exceptions of actors. Any other must not end the process.
                System.Diagnostics.Trace.TraceError($"{Id}: {fault}");
            }
        }
    }

    private IRunnable? Take(ThreadNap nap)
    {
        while (true)
        {
            lock (_gate)
            {
                if (_work.TryDequeue(out IRunnable? work) || _isShutDown)
                {
                    return work;
                }

                _idle.Push(nap);
            }

            nap.Sleep();
        }
    }
}
