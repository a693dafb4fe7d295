using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Nodes.Loops;

/// <summary>
/// The loop of a node whose replicas run on <see cref="GroupLoop"/>s. Its work runs on the network loop while all group loops are paused, so it
/// may use any replica. See docs/design/group-loops.md.
/// </summary>
internal sealed class NodeLoop : IEventLoop, IFlushable, ITimerTarget
{
    private const ulong GoldenRatio = 0x9E37_79B9_7F4A_7C15;
    private static readonly TimeSpan MaxDeferral = TimeSpan.FromMilliseconds(25);

    private readonly INetworkLoop _network;
    private readonly GroupLoop[] _loops;
    private readonly Queue<ILoopWork> _deferred = new();
    private TimerHandle _deferral;
    private MonotonicTime _pausedAt;
    private bool _willFlush;

    // The timer that waits for its pause. What the pause delivers may still cancel it.
    private TimerHandle _firing;

    public NodeLoop(INetworkLoop network, string name, int groupLoops)
    {
        _network = network;
        _loops = [.. Enumerable.Range(1, groupLoops).Select(number => new GroupLoop(this, network, $"{name}/loop{number}"))];
    }

    public MonotonicTime Now => GroupLoop.Current?.Now ?? (_pausedAt > _network.Now ? _pausedAt : _network.Now);

    public bool IsCurrent => _network.IsCurrent;

    /// <summary>Whether the group loops are paused.</summary>
    public bool IsPaused { get; private set; }

    public IReadOnlyList<GroupLoop> GroupLoops => _loops;

    private INetworkLoop Network => GroupLoop.Current is null ? _network : throw new InvalidOperationException("The node loop was used from a group loop.");

    /// <summary>Starts the group loops. Call it before the network loop starts.</summary>
    public void Start() => Array.ForEach(_loops, loop => loop.Start());

    /// <summary>Ends the group loops. Call it after the network loop has ended.</summary>
    public void Stop() => Array.ForEach(_loops, loop => loop.Stop());

    /// <summary>Adds a group to a loop with the fewest groups.</summary>
    public GroupLoop Assign(GroupId group)
    {
        // A hash breaks ties. Leaders are placed in rotation, and another rotation here could put all that a node leads on one loop.
        int first = (int)Math.BigMul(unchecked(group.Value * GoldenRatio), (ulong)_loops.Length, out _);
        GroupLoop chosen = _loops.Skip(first).Concat(_loops.Take(first)).MinBy(loop => loop.Groups.Count)!;
        chosen.Groups.Add(group);
        return chosen;
    }

    /// <summary>Pauses the group loops until the network loop next flushes, and delivers what is queued in either direction.</summary>
    public void Pause()
    {
        FlushLater();
        if (!IsPaused)
        {
            BeginPause();
        }
    }

    /// <summary>Runs <paramref name="work"/> at the start of a pause that comes soon, so that much work can share one.</summary>
    public void Defer(ILoopWork work)
    {
        if (IsPaused)
        {
            work.RunOnLoop();
            return;
        }

        _deferred.Enqueue(work);
        if (_deferred.Count == 1)
        {
            _deferral = Network.SetTimer(Now + MaxDeferral, this, tag: 0);
        }
    }

    /// <summary>Has the group loops' input published when the network loop next flushes.</summary>
    public void FlushLater()
    {
        INetworkLoop network = Network;
        if (!_willFlush)
        {
            _willFlush = true;
            network.FlushLater(this);
        }
    }

    public void Post(ILoopWork work) => _network.Post(new PausingWork(this, work));

    public void PostAfterOutput(ILoopWork work) => Network.PostAfterOutput(new PausingWork(this, work));

    public void Schedule(IRunnable runnable) => Network.Schedule(new PausingTurn(this, runnable));

    public TimerHandle SetTimer(MonotonicTime due, ITimerTarget target, ulong tag) => Network.SetTimer(due, new PausingTimer(this, target), tag);

    public bool CancelTimer(TimerHandle timer) => Network.CancelTimer(timer) || CancelFiring(timer);

    void ITimerTarget.TimerFired(TimerHandle timer, ulong tag) => Pause();

    void IFlushable.Flush()
    {
        foreach (GroupLoop loop in _loops)
        {
            loop.PublishInput();
            if (IsPaused)
            {
                loop.FinishWork();
                loop.Gate.Resume();
            }
        }

        (IsPaused, _willFlush) = (false, false);
    }

    private void BeginPause()
    {
        Array.ForEach(_loops, loop => loop.RequestPause());
        Array.ForEach(_loops, loop => loop.Gate.AwaitPause());
        (IsPaused, _pausedAt) = (true, MonotonicClock.Read());
        Array.ForEach(_loops, loop => loop.OnPaused(_pausedAt));
        Array.ForEach(_loops, loop => loop.Output.Run(_network));
        _network.CancelTimer(_deferral);
        while (_deferred.TryDequeue(out ILoopWork? work))
        {
            _network.RunGuarded(work);
        }
    }

    private bool CancelFiring(TimerHandle timer)
    {
        bool isFiring = !timer.IsNone && timer == _firing;
        _firing = isFiring ? TimerHandle.None : _firing;
        return isFiring;
    }

    private sealed class PausingWork(NodeLoop loop, ILoopWork work) : ILoopWork, IDroppable
    {
        public void RunOnLoop()
        {
            loop.Pause();
            work.RunOnLoop();
        }

        public void Dropped() => (work as IDroppable)?.Dropped();
    }

    private sealed class PausingTurn(NodeLoop loop, IRunnable runnable) : IRunnable
    {
        public void Run()
        {
            loop.Pause();
            runnable.Run();
        }
    }

    private sealed class PausingTimer(NodeLoop loop, ITimerTarget target) : ITimerTarget
    {
        public void TimerFired(TimerHandle timer, ulong tag)
        {
            loop._firing = timer;
            loop.Pause();
            if (loop.CancelFiring(timer))
            {
                target.TimerFired(timer, tag);
            }
        }
    }
}
