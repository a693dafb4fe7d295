using System.Diagnostics;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;
using Akka.Configuration;
using Akka.Dispatch;
using IRunnable = Akka.Dispatch.IRunnable;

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
    private static readonly TimeSpan LongestRound = TimeSpan.FromMilliseconds(1);

    [ThreadStatic]
    private static Queue<ILoopWork>? _deferred;

    [ThreadStatic]
    private static BlockingExecutor? _current;

    private readonly int _threads;
    private readonly Lock _gate = new();
    private readonly Queue<IRunnable> _work = new();
    private readonly Stack<ThreadNap> _idle = new();
    private bool _isShutDown;

    // While there is one, the thread sleeps in its poll.
    private volatile SharedLoop? _sockets;

    public BlockingExecutor(string id, int threads, bool isBackground)
        : base(id)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(threads);
        _threads = threads;
        for (int i = 0; i < threads; i++)
        {
            new Thread(Run) { Name = id, IsBackground = isBackground }.UnsafeStart();
        }
    }

    /// <summary>Runs work on this thread once it has nothing else to do, or between two mailboxes after <see cref="LongestRound"/>.</summary>
    /// <returns>False if the thread is of another executor.</returns>
    public static bool TryRunWhenIdle(ILoopWork work)
    {
        _deferred?.Enqueue(work);
        return _deferred is not null;
    }

    /// <summary>Has this thread run a loop of sockets between its mailboxes, until one of them stops that loop.</summary>
    /// <returns>Null unless this is the only thread of such an executor.</returns>
    public static SharedLoop? TryHost(EventLoop loop) =>
        _current is { _threads: 1, _sockets: null } executor ? executor._sockets = new SharedLoop(loop, executor.HasWork) : null;

    public override void Execute(IRunnable run)
    {
        ThreadNap? sleeper;
        lock (_gate)
        {
            _work.Enqueue(_isShutDown ? throw new RejectedExecutionException($"{Id} is shut down") : run);
            _idle.TryPop(out sleeper);
        }

        _sockets?.Wake();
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
        _current = this;
        _deferred = new();
        Round.UseOnThisThread();
        while (WaitForWork(nap))
        {
            RunRound();
            _sockets?.FlushPosted();
            Round.End();
        }
    }

    private void RunRound()
    {
        long began = Stopwatch.GetTimestamp();
        while (Take() is { } work)
        {
            RunGuarded(work, static each => each.Run());
            if (Stopwatch.GetElapsedTime(began) >= LongestRound)
            {
                break;
            }
        }

        while (_deferred!.TryDequeue(out ILoopWork? late))
        {
            RunGuarded(late, static each => each.RunOnLoop());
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

    private bool HasWork()
    {
        lock (_gate)
        {
            return _work.Count > 0;
        }
    }

    private IRunnable? Take()
    {
        lock (_gate)
        {
            return _work.TryDequeue(out IRunnable? work) ? work : null;
        }
    }

    /// <returns>False if the executor is shut down, and has no work left.</returns>
    private bool WaitForWork(ThreadNap nap)
    {
        if (_sockets is { HasEnded: false } sockets)
        {
            sockets.Step();
            return true;
        }

        _sockets = null;
        while (true)
        {
            lock (_gate)
            {
                if (_work.Count > 0 || _isShutDown)
                {
                    return _work.Count > 0;
                }

                _idle.Push(nap);
            }

            nap.Sleep();
        }
    }
}
