namespace ActorPhysics.Entities.Flows;

/// <summary>The right to run the code of one <see cref="Flow"/>. One thread holds it at a time, and steps queue for it. Thread-safe.</summary>
internal sealed class Turn(FlowHost host)
{
    private readonly Queue<Action> _steps = new();
    private volatile Thread? _holder;
    private int _waitingThreads;
    private bool _isScheduled;
    private bool _isOpen;

    public bool IsHeld => _holder == Thread.CurrentThread;

    /// <summary>Blocks until this thread holds the turn, or it is open.</summary>
    public void Take()
    {
        using var scope = ContextScope.None();
        lock (_steps)
        {
            while (_holder is not null && !_isOpen)
            {
                _waitingThreads++;
                Monitor.Wait(_steps);
                _waitingThreads--;
            }

            _holder = _isOpen ? null : Thread.CurrentThread;
        }
    }

    public void Release()
    {
        using var scope = ContextScope.None();
        lock (_steps)
        {
            LetGo();
            if (!TryClaimScheduling())
            {
                return;
            }
        }

        host.Run(RunSteps);
    }

    /// <param name="step">It must not throw.</param>
    public void Enqueue(Action step)
    {
        using var scope = ContextScope.None();
        lock (_steps)
        {
            if (_isOpen)
            {
                FlowHost.RunOnPool(step);
                return;
            }

            _steps.Enqueue(step);
            if (!TryClaimScheduling())
            {
                return;
            }
        }

        host.Run(RunSteps);
    }

    /// <summary>Lets everybody run. Work that outlives its flow may belong to a shared service, and must not wait for a blocked handler.</summary>
    public void Open()
    {
        using var scope = ContextScope.None();
        lock (_steps)
        {
            _isOpen = true;
            _holder = null;
            while (_steps.TryDequeue(out Action? step))
            {
                FlowHost.RunOnPool(step);
            }

            if (_waitingThreads > 0)
            {
                Monitor.PulseAll(_steps);
            }
        }
    }

    private void LetGo()
    {
        if (IsHeld)
        {
            _holder = null;
            if (_waitingThreads > 0)
            {
                Monitor.Pulse(_steps);
            }
        }
    }

    // A waiting thread goes first, and schedules the steps when it releases the turn.
    private bool CanRunStep() => _holder is null && _waitingThreads == 0 && _steps.Count > 0;

    private bool TryClaimScheduling()
    {
        bool isNeeded = !_isScheduled && CanRunStep();
        _isScheduled |= isNeeded;
        return isNeeded;
    }

    private void RunSteps()
    {
        while (TakeStep() is { } step)
        {
            step();
        }
    }

    private Action? TakeStep()
    {
        lock (_steps)
        {
            _isScheduled = false;
            LetGo();
            if (!CanRunStep())
            {
                return null;
            }

            _holder = Thread.CurrentThread;
            return _steps.Dequeue();
        }
    }
}
