namespace ActorPhysics.Nodes.Loops;

/// <summary>
/// Lets a thread that has other work run a loop of sockets in between, so that their messages change no thread. If that work takes long, a second
/// thread serves the sockets meanwhile, or peers would take the connections for dead. The methods are for the first thread.
/// </summary>
internal sealed class SharedLoop
{
    private static readonly TimeSpan StandInInterval = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private readonly EventLoop _loop;
    private readonly Action<EventLoop> _step;
    private bool _hasStepped;

    /// <param name="loop">Must never be started.</param>
    /// <param name="hasOtherWork">Whoever makes it true must then call <see cref="Wake"/>.</param>
    public SharedLoop(EventLoop loop, Func<bool> hasOtherWork)
    {
        _loop = loop;
        _step = shared => shared.Step(hasOtherWork);
        new Thread(StandIn) { Name = "socket stand-in", IsBackground = true }.UnsafeStart();
    }

    public bool HasEnded => _loop.Completion.IsCompleted;

    /// <summary>Runs one iteration, which sleeps while neither the loop nor the thread has work.</summary>
    public void Step()
    {
        Use(_step);
        Volatile.Write(ref _hasStepped, true);
    }

    /// <inheritdoc cref="EventLoop.FlushPosted"/>
    public void FlushPosted() => Use(static loop => loop.FlushPosted());

    /// <summary>Callable from any thread.</summary>
    public void Wake() => _loop.WakeIfAsleep();

    /// <summary>The loop's ports are free when this returns.</summary>
    public void Stop()
    {
        FlushPosted();
        Use(static loop => loop.End(fault: null));
    }

    private void Use(Action<EventLoop> use)
    {
        lock (_gate)
        {
            if (!HasEnded)
            {
                _loop.Runner = Thread.CurrentThread;
                use(_loop);
                _loop.Runner = null;
            }
        }
    }

    private void StandIn()
    {
        using var never = new ManualResetEventSlim(initialState: false, spinCount: 0);
        while (!never.Wait(StandInInterval) && !HasEnded)
        {
            if (!Interlocked.Exchange(ref _hasStepped, false) && _gate.TryEnter())
            {
                Use(static loop => loop.Step(hasOtherWork: static () => true));
                _gate.Exit();
            }
        }
    }
}
