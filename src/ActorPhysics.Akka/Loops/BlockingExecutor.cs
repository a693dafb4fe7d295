using System.Diagnostics;
using ActorPhysics.Hosting.Loops;
using Akka.Configuration;
using Akka.Dispatch;
using ILoopWork = ActorPhysics.Actors.Ports.ILoopWork;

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
    private static readonly TimeSpan MaxDeferral = TimeSpan.FromMilliseconds(1);

    [ThreadStatic]
    private static Queue<ILoopWork>? _deferred;

    [ThreadStatic]
    private static long _deferredSince;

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

    /// <summary>Runs work on this thread once it has nothing else to do, or between two mailboxes after <see cref="MaxDeferral"/>.</summary>
    /// <returns>False if the thread is of another executor.</returns>
    public static bool TryRunWhenIdle(ILoopWork work)
    {
        _deferredSince = _deferred is { Count: 0 } ? Stopwatch.GetTimestamp() : _deferredSince;
        _deferred?.Enqueue(work);
        return _deferred is not null;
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
        Queue<ILoopWork> deferred = _deferred = new();
        while (Take(nap) is { } work)
        {
            RunGuarded(work, static each => each.Run());
            if (deferred.Count > 0 && (IsIdle() || Stopwatch.GetElapsedTime(_deferredSince) >= MaxDeferral))
            {
                while (deferred.TryDequeue(out ILoopWork? late))
                {
                    RunGuarded(late, static each => each.RunOnLoop());
                }
            }
        }
    }

    private void RunGuarded<T>(T work, Action<T> run)
    {
        try
        {
            run(work);
        }
        catch (Exception fault)
        {
            // Mailboxes handle the exceptions of actors. Any other must not end the process.
            Trace.TraceError($"{Id}: {fault}");
        }
    }

    private bool IsIdle()
    {
        lock (_gate)
        {
            return _work.Count == 0;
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
