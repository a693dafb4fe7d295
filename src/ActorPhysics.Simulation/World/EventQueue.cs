namespace ActorPhysics.Simulation.World;

/// <summary>Something that happens in the world at a planned moment.</summary>
internal abstract class WorldEvent
{
    public abstract void Happen();
}

/// <summary>An event that is a call, for what happens seldom.</summary>
internal sealed class Occurrence(Action happen) : WorldEvent
{
    public override void Happen() => happen();
}

/// <summary>
/// What is going to happen, by time; what is due at the same time happens in the order of planning. This queue is the only place that decides
/// what comes next, so a run is a function of its plan.
/// </summary>
internal sealed class EventQueue
{
    private readonly PriorityQueue<WorldEvent, (long Microseconds, long Order)> _planned = new();
    private long _order;
    private int _thread = Environment.CurrentManagedThreadId;
    private volatile string? _escapedAt;

    public WorldTime Now { get; private set; }
    public long Happened { get; private set; }

    /// <summary>
    /// Runs a simulation without the caller's synchronization context and task scheduler. Only then does .NET continue the clients' async methods inline,
    /// within the event that completes what they await.
    /// </summary>
    public void RunIsolated(Action simulation)
    {
        var task = new Task(() =>
        {
            SynchronizationContext? context = SynchronizationContext.Current;
            SynchronizationContext.SetSynchronizationContext(null);
            _thread = Environment.CurrentManagedThreadId;
            try
            {
                simulation();
            }
            finally
            {
                _thread = 0;
                SynchronizationContext.SetSynchronizationContext(context);
            }
        });
        task.RunSynchronously(TaskScheduler.Default);
        task.GetAwaiter().GetResult();
        ThrowIfEscaped();
    }

    /// <summary>Fails the run if code of a client has moved to another thread, which would make it unrepeatable.</summary>
    public void RequireOwnThread()
    {
        if (_thread != Environment.CurrentManagedThreadId)
        {
            _escapedAt = Environment.StackTrace;
        }

        ThrowIfEscaped();
    }

    private void ThrowIfEscaped()
    {
        if (_escapedAt is { } stack)
        {
            throw new InvalidOperationException($"A client left the simulation's thread {stack}");
        }
    }

    public void Plan(WorldTime at, WorldEvent planned) =>
        _planned.Enqueue(planned, (Math.Max(at.Microseconds, Now.Microseconds), _order++));

    public void Plan(WorldTime at, Action happen) => Plan(at, new Occurrence(happen));

    /// <summary>Moves on to the next event, if it is due by <paramref name="limit"/>; otherwise to the limit.</summary>
    public bool TryNext(WorldTime limit, out WorldEvent? next)
    {
        if (_planned.TryPeek(out next, out (long Microseconds, long Order) due) && due.Microseconds <= limit.Microseconds)
        {
            _planned.Dequeue();
            Now = new WorldTime(due.Microseconds);
            Happened++;
            return true;
        }

        Now = WorldTime.Max(Now, limit);
        next = null;
        return false;
    }
}
