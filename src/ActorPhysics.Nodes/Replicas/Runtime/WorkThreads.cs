using System.Diagnostics;
using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Nodes.Replicas.Runtime;

/// <summary>
/// Threads for work that must not wait for the .NET pool, which the application can block. They start as they are needed, and end when they have
/// been idle for a while. Thread-safe.
/// </summary>
/// <param name="maxThreads">With one, the work runs in the order given.</param>
internal sealed class WorkThreads(string name, int maxThreads) : IBackgroundWorker
{
    private const int IdleMsUntilExit = 20_000;

    // A BlockingCollection would have all idle threads spin before they sleep.
    private readonly Queue<Action> _waiting = [];
    private int _threads;
    private int _idle;

    public Func<string, ThreadStart, bool> TryStartThread { get; init; } = ExtraThread.TryStart;

    public void Run(Action work)
    {
        lock (_waiting)
        {
            _waiting.Enqueue(work);
            Monitor.Pulse(_waiting);
            if (_waiting.Count > _idle && _threads < maxThreads && TryStartThread(name, () => Work(IdleMsUntilExit)))
            {
                _threads++;
            }
            else if (_threads == 0)
            {
                // The system grants no thread, so only the pool is left.
                _threads++;
                ThreadPool.UnsafeQueueUserWorkItem(_ => Work(idleMsUntilExit: 0), state: null);
            }
        }
    }

    public void Start(IBackgroundJob job, IEventLoop home) => Run(() => job.RunAndPost(home));

    public void Rest()
    {
        // Somebody waits for each job.
    }

    private void Work(int idleMsUntilExit)
    {
        while (TryRunNext(idleMsUntilExit))
        {
        }
    }

    private bool TryRunNext(int idleMsUntilExit)
    {
        Action? work;
        lock (_waiting)
        {
            _idle++;
            while (_waiting.Count == 0 && Monitor.Wait(_waiting, idleMsUntilExit))
            {
            }

            _idle--;
            if (!_waiting.TryDequeue(out work))
            {
                _threads--;
                return false;
            }
        }

        try
        {
            work();
        }
        catch (Exception fault)
        {
            Trace.TraceError($"{name}: {fault}");
        }

        return true;
    }
}
