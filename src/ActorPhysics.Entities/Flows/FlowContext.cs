using System.Diagnostics;

namespace ActorPhysics.Entities.Flows;

/// <summary>Where the code under a <see cref="FlowContext"/> continues.</summary>
internal enum FlowLane
{
    /// <summary>One step at a time.</summary>
    InTurn,

    /// <summary>On the thread pool, as it asked by <c>Task.Run</c> or <c>ConfigureAwait(false)</c>.</summary>
    Pool,

    /// <summary>On the thread pool, and the flow neither waits for it nor fails with it.</summary>
    Detached,
}

/// <summary>Receives the continuations, the <c>async void</c> methods with their exceptions, and the blocking waits of a flow.</summary>
internal sealed class FlowContext : SynchronizationContext
{
    // A wait for a lock keeps the turn for so long. After that, the lock's owner may be waiting for the turn.
    private const int LockPatienceMs = 1000;

    private readonly Flow _flow;

    public FlowContext(Flow flow, FlowLane lane)
    {
        _flow = flow;
        Lane = lane;
        SetWaitNotificationRequired();
    }

    public FlowLane Lane { get; }

    public override SynchronizationContext CreateCopy() => this;

    public override void OperationStarted()
    {
        if (Lane != FlowLane.Detached)
        {
            _flow.BeginWork();
        }
    }

    public override void OperationCompleted()
    {
        if (Lane != FlowLane.Detached)
        {
            _flow.EndWork();
        }
    }

    public override void Post(SendOrPostCallback d, object? state)
    {
        // An async void method posts its exception before it completes, so the flow cannot end in between.
        OperationStarted();
        if (Lane == FlowLane.InTurn)
        {
            _flow.Turn.Enqueue(() => Run(d, state));
        }
        else
        {
            FlowHost.RunOnPool(() => Run(d, state));
        }
    }

    /// <summary>Gives up the turn during the wait. Otherwise <c>LoadAsync().Result</c> would wait for a continuation that waits for it.</summary>
    public override int Wait(IntPtr[] waitHandles, bool waitAll, int millisecondsTimeout)
    {
        using var scope = ContextScope.None();
        if (!_flow.Turn.IsHeld || millisecondsTimeout == 0)
        {
            return WaitHelper(waitHandles, waitAll, millisecondsTimeout);
        }

        bool isEndless = millisecondsTimeout == Timeout.Infinite;
        int patienceMs = IsWaitingForTask() ? 0 : LockPatienceMs;
        int keptMs = isEndless ? patienceMs : Math.Min(patienceMs, millisecondsTimeout);
        int result = WaitHelper(waitHandles, waitAll, keptMs);
        if (result != WaitHandle.WaitTimeout || keptMs == millisecondsTimeout)
        {
            return result;
        }

        Thread? borrower = _flow.Borrower;
        _flow.Borrower = null;
        _flow.Turn.Release();
        try
        {
            return WaitHelper(waitHandles, waitAll, isEndless ? Timeout.Infinite : millisecondsTimeout - keptMs);
        }
        finally
        {
            _flow.Turn.Take();
            _flow.Borrower = borrower;
        }
    }

    /// <summary>.NET reports a contended lock in the same way, such as one inside a logger. Only the stack tells them apart.</summary>
    private static bool IsWaitingForTask() => new StackTrace().GetFrames()
        .Select(frame => frame.GetMethod()?.DeclaringType)
        .TakeWhile(type => type == typeof(FlowContext) || type?.Assembly == typeof(Task).Assembly)
        .Any(type => type == typeof(Task) || type == typeof(ManualResetEventSlim));

    private void Run(SendOrPostCallback callback, object? state)
    {
        try
        {
            using var scope = new ContextScope(this);
            if (_flow.ContinuationRunner is { } run && Lane != FlowLane.Detached)
            {
                run(callback, state);
            }
            else
            {
                callback(state);
            }
        }
        catch (Exception fault) when (Lane == FlowLane.Detached)
        {
            _flow.Report(fault);
        }
        catch (Exception fault)
        {
            _flow.Fail(fault);
        }

        OperationCompleted();
    }
}
