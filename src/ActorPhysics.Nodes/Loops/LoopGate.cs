namespace ActorPhysics.Nodes.Loops;

/// <summary>
/// Lets a group loop sleep until it has work, and lets the node loop pause it between iterations. Neither starves the other: a loop with work gets an
/// iteration between any two pauses, and later ones yield to a pause that waits.
/// </summary>
internal sealed class LoopGate
{
    private readonly object _monitor = new();
    private volatile bool _hasWork = true;
    private volatile bool _isPaused;
    private bool _isRunning;
    private bool _mayYield;
    private bool _isOwedIteration;
    private bool _mustTakeInput;
    private bool _isClosed;

    /// <summary>Whether the group loop should end its iteration early. The first one after a pause runs in full.</summary>
    public bool ShouldYield => _mayYield && _isPaused;

    /// <summary>Ends the group loop's iteration and waits for its next. False once the gate is closed.</summary>
    public bool AwaitIteration()
    {
        lock (_monitor)
        {
            _isRunning = false;
            Monitor.PulseAll(_monitor);
            while (!_isClosed && !_isOwedIteration && !_mustTakeInput && (_isPaused || !_hasWork))
            {
                Monitor.Wait(_monitor);
            }

            _mayYield = !_isOwedIteration;
            (_hasWork, _isOwedIteration, _mustTakeInput, _isRunning) = (false, false, false, !_isClosed);
            Interlocked.MemoryBarrier();
            return _isRunning;
        }
    }

    /// <summary>Call it after queueing work, from any thread.</summary>
    public void Wake()
    {
        // Pairs with the barrier above: either this thread sees the flag cleared, or the iteration sees the work.
        Interlocked.MemoryBarrier();
        if (!_hasWork)
        {
            lock (_monitor)
            {
                _hasWork = true;
                Monitor.PulseAll(_monitor);
            }
        }
    }

    /// <param name="hasInput">Whether the loop must begin one more iteration first.</param>
    public void RequestPause(bool hasInput)
    {
        lock (_monitor)
        {
            (_isPaused, _mustTakeInput) = (true, hasInput);
            if (hasInput)
            {
                Monitor.PulseAll(_monitor);
            }
        }
    }

    public void AwaitPause()
    {
        lock (_monitor)
        {
            while (_isRunning || ((_isOwedIteration || _mustTakeInput) && !_isClosed))
            {
                Monitor.Wait(_monitor);
            }
        }
    }

    public void Resume()
    {
        lock (_monitor)
        {
            (_isPaused, _isOwedIteration) = (false, _hasWork);
            if (_hasWork)
            {
                Monitor.PulseAll(_monitor);
            }
        }
    }

    public void Close()
    {
        lock (_monitor)
        {
            _isClosed = true;
            Monitor.PulseAll(_monitor);
        }
    }
}
