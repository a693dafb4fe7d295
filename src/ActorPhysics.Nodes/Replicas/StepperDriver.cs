using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Where a <see cref="StepperDriver"/> runs.</summary>
internal interface IDriverHost
{
    /// <summary>The driver goes on. Callable from any thread.</summary>
    void Warn(string problem);

    /// <summary>The driver has stopped. Only the disk says what the replica holds.</summary>
    void Failed(Exception fault);
}

/// <summary>Runs a pure stepper in turns of its loop, with one append to the journal at a time. The first exception stops it.</summary>
internal abstract class StepperDriver(IEventLoop loop, IDriverHost host) : IRunnable, ITimerTarget, IJournalCallback, ILoopWork
{
    private JournalFault? _outcome;
    private long _appendedAt;
    private bool _isScheduled;

    public JournalLatency? Latency { get; set; }

    /// <summary>Why the journal has no room at present; null if it has.</summary>
    public string? Stall { get; private set; }

    /// <summary>Whether a write is under way. It ends even after <see cref="Stop"/>, as long as the loop runs.</summary>
    public virtual bool IsWriting => IsAppending;

    protected bool IsAppending { get; private set; }

    protected bool IsStopped { get; private set; }

    protected IEventLoop Loop => loop;

    public virtual void Stop() => IsStopped = true;

    public void Start() => TimerFired(default, 0);

    public abstract void TimerFired(TimerHandle timer, ulong tag);

    /// <summary>Passes an input. Its effects run in a later turn, together with those of the inputs that come until then.</summary>
    public void Step(Action input)
    {
        Guard(input);
        Schedule();
    }

    void IRunnable.Run()
    {
        _isScheduled = false;
        Guard(Turn);
    }

    void IJournalCallback.Durable(PersistTicket ticket)
    {
        Latency?.Record(_appendedAt);
        _outcome = null;
        loop.Post(this);
    }

    void IJournalCallback.Failed(PersistTicket ticket, JournalFault fault)
    {
        _outcome = fault;
        loop.Post(this);
    }

    void ILoopWork.RunOnLoop()
    {
        IsAppending = false;
        Step(Appended);
    }

    /// <summary>Runs the stepper's effects.</summary>
    protected abstract void Turn();

    /// <summary>An append has ended. Ask <see cref="TakeOutcome"/> first.</summary>
    protected abstract void Appended();

    /// <summary>Returns the callback for the next append.</summary>
    protected IJournalCallback BeginAppend()
    {
        (IsAppending, _appendedAt) = (true, Latency?.Now ?? 0);
        return this;
    }

    /// <summary>True if the append is durable, and false if it may be tried again. After any other fault it throws, so a failed sync is never retried.</summary>
    protected bool TakeOutcome()
    {
        if ((Stall = _outcome is { IsRecoverable: false } ? throw new JournalFaultException(_outcome) : _outcome?.Detail) is not null)
        {
            host.Warn(Stall);
        }

        return Stall is null;
    }

    protected void Schedule()
    {
        if (!_isScheduled && !IsStopped)
        {
            _isScheduled = true;
            loop.Schedule(this);
        }
    }

    private void Guard(Action work)
    {
        try
        {
            if (!IsStopped)
            {
                work();
            }
        }
        catch (Exception fault)
        {
            Stop();
            host.Failed(fault);
        }
    }
}
