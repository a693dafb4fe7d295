using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas.Platform;
using ActorPhysics.Nodes.Replicas.Runtime;
using Akka.Actor;
using Akka.Event;

namespace ActorPhysics.Akka.Loops;

/// <summary>
/// The event loop of the runtime's own actors that live inside one Akka actor: its mailbox is their thread of control. Whatever they ask for comes back as a
/// message to that actor, behind those that wait already, so that what arrives together is handled as one batch. Which loops may use each other's actors
/// follows from their <see cref="NodeThreads"/>.
/// </summary>
internal sealed class ActorLoop(IActorRef self, ILoggingAdapter log) : INetworkLoop
{
    private const int MostTurns = 64;

    [ThreadStatic]
    private static ActorLoop? _current;

    private readonly RunQueue _runs = new();
    private readonly TimerQueue _timers = new();
    private readonly Queue<ILoopWork> _posted = new();
    private readonly Queue<IFlushable> _toFlush = new();
    private Alarm? _alarm;
    private MonotonicTime _alarmDue = MonotonicTime.Never;
    private MonotonicTime _now;
    private bool _turnTold;

    /// <summary>When the iteration under way began; whoever asks from another loop is told the time.</summary>
    public MonotonicTime Now => _current == this ? _now : BootClock.Read();

    public bool IsCurrent => _current is not null && GroupLoop.Current is null;

    /// <summary>Runs something of the Akka actor's as one iteration of the loop: the handling of a message, or of its having persisted something.</summary>
    public void Iterate<T>(Action<T> handle, T argument)
    {
        ActorLoop? outer = _current;
        _current = this;
        _now = BootClock.Read();
        try
        {
            handle(argument);
        }
        finally
        {
            Settle();
            _current = outer;
        }
    }

    /// <summary>Takes the loop's own messages; within an iteration.</summary>
    /// <returns>False when it was none.</returns>
    public bool Take(object message)
    {
        switch (message)
        {
            case Turn:
                _turnTold = false;
                _runs.RunTurns(MostTurns, this);
                return true;
            case Alarm:
                // It may be one that was cancelled too late, and another one on its way.
                _alarm?.Cancel();
                _alarm = null;
                _alarmDue = MonotonicTime.Never;
                _timers.FireDue(Now, this);
                return true;
            case Work work:
                RunGuarded(work.Item);
                return true;
            default:
                return false;
        }
    }

    public void Post(ILoopWork work)
    {
        if (_current == this)
        {
            _posted.Enqueue(work);
        }
        else
        {
            self.Tell(new Work(work), ActorRefs.NoSender);
        }
    }

    public void PostAfterOutput(ILoopWork work) => YieldingWork.Post(this, work);

    public void Schedule(IRunnable runnable)
    {
        _runs.Schedule(runnable);
        TellTurn();
    }

    public TimerHandle SetTimer(MonotonicTime due, ITimerTarget target, ulong tag)
    {
        TimerHandle timer = _timers.Set(due, target, tag);
        Arm();
        return timer;
    }

    public bool CancelTimer(TimerHandle timer) => _timers.Cancel(timer);

    /// <summary>Call it within an iteration of this loop.</summary>
    public void FlushLater(IFlushable flushable) => _toFlush.Enqueue(flushable);

    public void LoopFault(object source, Exception fault) => log.Error(fault, "{0} threw on its loop", source.GetType().Name);

    /// <summary>The Akka actor ends: nothing is called any more.</summary>
    public void Stop() => _alarm?.Cancel();

    public void RunGuarded(ILoopWork work)
    {
        try
        {
            work.RunOnLoop();
        }
        catch (Exception fault)
        {
            LoopFault(work, fault);
        }
    }

    private void Settle()
    {
        while (_posted.TryDequeue(out ILoopWork? work))
        {
            RunGuarded(work);
        }

        while (_toFlush.TryDequeue(out IFlushable? flushable))
        {
            flushable.Flush();
        }

        if (_runs.Count > 0 || _posted.Count > 0)
        {
            TellTurn();
        }

        Arm();
    }

    private void TellTurn()
    {
        if (!_turnTold)
        {
            _turnTold = true;
            self.Tell(Turn.Instance, ActorRefs.NoSender);
        }
    }

    /// <summary>One message wakes the loop for the next timer; a later timer waits for that one to be over.</summary>
    private void Arm()
    {
        MonotonicTime due = _timers.NextDue;
        if (due >= _alarmDue)
        {
            return;
        }

        _alarm?.Cancel();
        _alarmDue = due;
        _alarm = new Alarm(self);
        TimerThread.Shared.TryAdd(_alarm, due.Since(BootClock.Read()));
    }

    private sealed class Turn : INoSerializationVerificationNeeded
    {
        public static Turn Instance { get; } = new();
    }

    private sealed class Alarm(IActorRef actor) : ITimedWork, INoSerializationVerificationNeeded
    {
        private volatile IActorRef? _actor = actor;

        public bool IsCancelled => _actor is null;

        public void Cancel() => _actor = null;

        public void Run() => _actor?.Tell(this, ActorRefs.NoSender);
    }

    private sealed class Work(ILoopWork item) : INoSerializationVerificationNeeded
    {
        public ILoopWork Item { get; } = item;
    }
}
