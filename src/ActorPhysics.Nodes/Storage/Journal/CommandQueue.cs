using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;

namespace ActorPhysics.Nodes.Storage.Journal;

/// <summary>
/// What a journal's thread is to do, from many threads to one. It is as long as what its callers have outstanding: each of them waits for
/// its tickets and bounds them.
/// </summary>
internal sealed class CommandQueue<TCommand>(int spinIterations) : ISleeper, IDisposable
    where TCommand : struct
{
    private readonly Lock _gate = new();
    private readonly ThreadNap _nap = ThreadNap.Create();
    private List<TCommand> _incoming = new(256);
    private int _count;

    /// <summary>The journal's thread is about to sleep, and nobody has woken it yet. Under the gate.</summary>
    private bool _isAsleep;
    private bool _isClosed;

    /// <summary>Adds a command; false when the queue is closed.</summary>
    /// <param name="isAwaited">Whether the caller may block until the command is done.</param>
    public bool TryAdd(in TCommand command, bool isAwaited = true)
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return false;
            }

            _incoming.Add(command);
            Volatile.Write(ref _count, _incoming.Count);
            if (!_isAsleep)
            {
                return true;
            }
        }

        if (isAwaited)
        {
            Wake();
        }
        else
        {
            Round.WakeAtEnd(this);
        }

        return true;
    }

    /// <summary>Of all who find the thread asleep one wakes it, outside of the gate, which the woken thread wants at once.</summary>
    public void Wake()
    {
        lock (_gate)
        {
            if (!_isAsleep)
            {
                return;
            }

            _isAsleep = false;
        }

        _nap.End();
    }

    /// <summary>
    /// Waits for commands and takes all there are, in exchange for an empty list. Null when the queue is closed and empty.
    /// </summary>
    public List<TCommand>? TakeAll(List<TCommand> empty)
    {
        var spin = new SpinWait();
        for (int i = 0; i < spinIterations && Volatile.Read(ref _count) == 0; i++)
        {
            spin.SpinOnce(sleep1Threshold: -1);
        }

        while (true)
        {
            lock (_gate)
            {
                if (_incoming.Count > 0)
                {
                    List<TCommand> taken = _incoming;
                    _incoming = empty;
                    Volatile.Write(ref _count, 0);
                    return taken;
                }

                if (_isClosed)
                {
                    return null;
                }

                _isAsleep = true;
            }

            _nap.Sleep();
        }
    }

    /// <summary>Takes no more commands; what is queued is still handed out.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        Wake();
    }

    /// <summary>Once the journal's thread has ended.</summary>
    public void Dispose() => _nap.Dispose();
}
