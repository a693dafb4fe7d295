using System.Collections.Concurrent;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Runtime;

namespace ActorPhysics.Nodes.Loops;

/// <summary>A thread that runs some of a node's replicas. It has no sockets, and exchanges queued calls with the <see cref="NodeLoop"/>.</summary>
internal sealed class GroupLoop : IEventLoop, ILoopWork, ITimerTarget
{
    private const int MaxTurns = 64;
    private const long MaxInputBytes = 8 * 1024 * 1024;

    // Twice the limit of reads, which must not crowd out heartbeats.
    private const long MaxOutputBytes = 128 * 1024 * 1024;

    [ThreadStatic]
    private static GroupLoop? _current;

    private readonly NodeLoop _node;
    private readonly INetworkLoop _network;
    private readonly Thread _thread;
    private readonly CallQueue _input;
    private readonly ConcurrentQueue<ILoopWork> _posted = new();
    private readonly Queue<ILoopWork> _afterOutput = new();
    private readonly RunQueue _runnables = new();
    private readonly TimerQueue _timers = new();
    private MonotonicTime _alarmAt = MonotonicTime.Never;
    private TimerHandle _alarm;
    private bool _isStarted;

    public GroupLoop(NodeLoop node, INetworkLoop network, string name)
    {
        (_node, _network) = (node, network);
        _input = new CallQueue(Gate.Wake);
        Output = new CallQueue(() => network.Post(this));
        _thread = new Thread(RunThread) { Name = name, IsBackground = true };
    }

    /// <summary>The loop whose thread this is; null on any other thread.</summary>
    public static GroupLoop? Current => _current;

    public MonotonicTime Now { get; private set; } = MonotonicClock.Read();

    /// <summary>Also true for the node loop during a pause.</summary>
    public bool IsCurrent => _current == this || (_node.IsCurrent && _node.IsPaused);

    public LoopGate Gate { get; } = new();

    /// <summary>Calls for the node loop. They run without a pause, unless they begin one.</summary>
    public CallQueue Output { get; }

    /// <summary>Whether consensus messages are to be dropped.</summary>
    public bool IsOutputFull => Output.Bytes > MaxOutputBytes;

    /// <summary>The groups that run here. Changed during pauses.</summary>
    public HashSet<GroupId> Groups { get; } = [];

    /// <summary>Has the node loop run a call that touches no replica, and so needs no pause. On the node loop itself it runs at once.</summary>
    public static void TellNode<TState>(TState state, Action<TState> call)
    {
        if (_current is { } loop)
        {
            Queue(loop, state, call);
        }
        else
        {
            call(state);
        }

        static void Queue(GroupLoop loop, TState state, Action<TState> call) => loop.Output.Add(_ => call(state));
    }

    public void Start()
    {
        _isStarted = true;
        _thread.Start();
    }

    /// <summary>Waits for the end of the iteration. Queued work is dropped.</summary>
    public void Stop()
    {
        Gate.Close();
        if (_thread.IsAlive)
        {
            _thread.Join();
        }
    }

    public void Post(ILoopWork work)
    {
        _posted.Enqueue(work);
        Gate.Wake();
    }

    public void PostAfterOutput(ILoopWork work) => Owned(_afterOutput).Enqueue(work);

    public void Schedule(IRunnable runnable) => Owned(_runnables).Schedule(runnable);

    public TimerHandle SetTimer(MonotonicTime due, ITimerTarget target, ulong tag) => Owned(_timers).Set(due, target, tag);

    public bool CancelTimer(TimerHandle timer) => Owned(_timers).Cancel(timer);

    /// <summary>Queues a call for this loop. On the node loop, which waits if this one is far behind.</summary>
    public void Send(QueuedCall call, ReadOnlySpan<byte> bytes = default)
    {
        _input.Add(call, bytes);
        _node.FlushLater();
        if (_input.Bytes > MaxInputBytes)
        {
            _node.Pause();
        }
    }

    /// <summary>Runs <paramref name="action"/> on the node loop during a pause. On this loop.</summary>
    public void RunOnNode(Action action) => Output.Add(_ =>
    {
        _node.Pause();
        action();
    });

    public void PublishInput() => _input.Publish();

    /// <summary>The loop takes its queued input first, so that nothing done in the pause overtakes that.</summary>
    public void RequestPause()
    {
        _input.Publish();
        Gate.RequestPause(hasInput: _input.Bytes > 0);
    }

    public void OnPaused(MonotonicTime now) => Now = now;

    /// <summary>Ends an iteration or a pause.</summary>
    public void FinishWork()
    {
        if (_timers.NextDue < _alarmAt)
        {
            RequestAlarm(_timers.NextDue);
        }

        Output.Publish();
        if (_runnables.Count > 0 || _afterOutput.Count > 0)
        {
            Gate.Wake();
        }
    }

    void ILoopWork.RunOnLoop()
    {
        Output.Run(_network);
        if (_node.IsPaused)
        {
            // A pause that one of those calls began could not deliver this loop's later output.
            Output.Run(_network);
        }
    }

    // Timers fire by way of the node loop. After a stall, replicas thus get their peers' messages before they time them out.
    void ITimerTarget.TimerFired(TimerHandle timer, ulong tag)
    {
        MonotonicTime receivedUntil = _network.Now;
        Send(_ =>
        {
            (Now, _alarmAt) = (MonotonicClock.Read(), MonotonicTime.Never);
            _timers.FireDue(receivedUntil, _network);
        });
    }

    private void RequestAlarm(MonotonicTime due)
    {
        _alarmAt = due;
        Output.Add(_ =>
        {
            _network.CancelTimer(_alarm);
            _alarm = _network.SetTimer(due, this, tag: 0);
        });
    }

    private void RunThread()
    {
        _current = this;
        Round.UseOnThisThread();
        while (Gate.AwaitIteration())
        {
            Now = MonotonicClock.Read();
            for (int left = _posted.Count; left > 0 && _posted.TryDequeue(out ILoopWork? work); left--)
            {
                _network.RunGuarded(work);
            }

            _input.Run(_network);
            RunTurns();
            Output.Publish();
            Round.End();
            for (int left = _afterOutput.Count; left > 0; left--)
            {
                _network.RunGuarded(_afterOutput.Dequeue());
            }

            RunTurns();
            FinishWork();
            Round.End();
        }
    }

    private void RunTurns()
    {
        for (int left = MaxTurns; left > 0 && _runnables.Count > 0 && !Gate.ShouldYield; left--)
        {
            _runnables.RunTurns(1, _network);
        }
    }

    private T Owned<T>(T state) =>
        IsCurrent || !_isStarted ? state : throw new InvalidOperationException($"The group loop {_thread.Name} was used from another thread without a pause.");
}
