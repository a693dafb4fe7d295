using System.Runtime.ExceptionServices;
using ActorPhysics.Entities.Crashes;
using ActorPhysics.Machines.Effects;
using Google.Protobuf;

namespace ActorPhysics.Entities.Flows;

/// <summary>
/// One run of a handler or of a transaction's body, with all the async work that it starts. It ends when the code has returned and its
/// <c>async void</c> methods have too, and fails with the first exception of any of them. Thread-safe. See docs/design/handlers.md.
/// </summary>
/// <param name="entity">The key of the handler's entity; null for a transaction's body.</param>
internal sealed class Flow(FlowHost host, ByteString? entity)
{
    /// <summary>What code hears that goes on after <see cref="WasGivenUp"/>.</summary>
    public const string GivenUpMessage = "The call or transaction has timed out, was cancelled or has failed, so this code can change nothing more.";

    // The open work from the moment when none was left. Work that begins later cannot bring it back to zero.
    private const int Closed = int.MinValue / 2;

    private static readonly AsyncLocal<Flow?> Ambient = new(OnThreadChangedFlow);

    private readonly TaskCompletionSource _ended = new();
    private FlowContext? _poolContext;
    private Exception? _fault;
    private volatile bool _hasStarted;
    private volatile bool _hasReturned;
    private volatile bool _wasGivenUp;
    private bool _hasEnded;
    private bool _hasReported;

    // Written once, before _ended completes.
    private Exception? _failure;

    // The code itself, its async void methods, and the steps that are queued or running.
    private int _openWork = 1;
    private int _threads;

    /// <summary>The flow that started the running code, even if it has ended.</summary>
    public static Flow? Current => Ambient.Value;

    public Turn Turn { get; } = new(host);

    /// <summary>The holder of the turn, if it took it by <see cref="BorrowTurn"/>. Only the holder sets it.</summary>
    public Thread? Borrower { get; set; }

    /// <summary>Runs each continuation that was posted to the flow, in place of a plain call.</summary>
    public Action<SendOrPostCallback, object?>? ContinuationRunner { get; set; }

    /// <summary>Null unless it is a transaction's body, or a handler that has called or read another entity.</summary>
    public EntityTransaction? Transaction { get; set; }

    /// <summary>The stored state on which its handler began; null if it runs none.</summary>
    public ByteString? FirstState { get; set; }

    /// <summary>Marks the threads that the flow occupies. Set it before <see cref="Start"/>.</summary>
    public GuardedRun? Guarded { get; set; }

    /// <summary>Whether its code has read stored states, items or events through a client.</summary>
    public bool HasUsedClient { get; set; }

    /// <summary>Whether its handler has made a read that no commit checks.</summary>
    public bool HasUncheckedRead { get; set; }

    /// <summary>Whether its code has read the time of day.</summary>
    public bool HasReadTime { get; set; }

    /// <summary>Those that run around its handler.</summary>
    public IEntityFilter[] Filters { get; set; } = [];

    public ByteString? Entity => entity;

    public bool IsSimulated => host.IsSimulated;

    public bool HasEnded => Volatile.Read(ref _hasEnded) || Volatile.Read(ref _openWork) < 0;

    /// <summary>Whether it has ended before its code has, which may still run.</summary>
    public bool IsAbandoned => HasEnded && !_hasReturned;

    /// <summary>False while it still waits for a thread.</summary>
    public bool IsUnderWay => _hasStarted && !HasEnded;

    /// <summary>Whether its code was abandoned or threw. Work that outlives such a flow is no sign of a forgotten <c>await</c>.</summary>
    public bool WasGivenUp => _wasGivenUp;

    /// <summary>Whether its code runs or blocks on some thread. An <c>await</c> occupies none.</summary>
    public bool OccupiesThread => Volatile.Read(ref _threads) > 0;

    /// <summary>Runs the code on this thread until its first pause.</summary>
    public void Start(Func<ValueTask> code)
    {
        if (!HasEnded)
        {
            _hasStarted = true;
            BeginWork();
            Turn.Take();
            _ = RunAsync(code);
            Turn.Release();
            EndWork();
        }
    }

    /// <summary>Waits for the end, and throws what the flow failed with.</summary>
    public async ValueTask WaitAsync()
    {
        await _ended.Task.ConfigureAwait(false);
        if (_failure is not null)
        {
            ExceptionDispatchInfo.Throw(_failure);
        }
    }

    /// <summary>Ends the flow without waiting for its code, which .NET cannot stop.</summary>
    public void Abandon(Exception reason)
    {
        if (!_hasReturned)
        {
            _wasGivenUp = true;
        }

        End(reason);
    }

    /// <summary>Fails the flow with the exception of stray work, or logs it if it comes too late for that.</summary>
    public void Fail(Exception fault)
    {
        if (Interlocked.CompareExchange(ref _fault, fault, comparand: null) is null && HasEnded)
        {
            Report(fault);
        }
    }

    /// <summary>Logs the flow's first exception that no caller gets.</summary>
    public void Report(Exception fault)
    {
        bool isExpected = fault.GetBaseException() is InvalidOperationException { Message: GivenUpMessage };
        if (!isExpected && !Interlocked.Exchange(ref _hasReported, true))
        {
            host.ReportStrayWork(fault, entity);
        }
    }

    /// <summary>Has code that left for another thread wait for the turn. It keeps the turn until it pauses or returns.</summary>
    public void BorrowTurn()
    {
        if (!Turn.IsHeld && !host.IsSimulated && Current == this)
        {
            Turn.Take();
            Borrower = Thread.CurrentThread;
        }
    }

    /// <summary>Runs our own code between two steps.</summary>
    public void Post(Action step)
    {
        BeginWork();
        Turn.Enqueue(() =>
        {
            step();
            EndWork();
        });
    }

    /// <summary>For constructors. A service that is created for this flow may start work that runs for good.</summary>
    public ContextScope Detach() => new(host.IsSimulated ? SynchronizationContext.Current : new FlowContext(this, FlowLane.Detached));

    public void BeginWork() => Interlocked.Increment(ref _openWork);

    public void EndWork()
    {
        bool isLast = Interlocked.Decrement(ref _openWork) == 0 && Interlocked.CompareExchange(ref _openWork, Closed, comparand: 0) == 0;
        Exception? fault = Volatile.Read(ref _fault);
        if (isLast || (_hasReturned && fault is not null))
        {
            End(fault);
        }
    }

    /// <summary>.NET calls this on each thread that enters or leaves a flow's execution context. It must not throw.</summary>
    private static void OnThreadChangedFlow(AsyncLocalValueChangedArgs<Flow?> change)
    {
        change.PreviousValue?.OnThreadLeft();
        change.CurrentValue?.OnThreadEntered();
    }

    private void OnThreadEntered()
    {
        Interlocked.Increment(ref _threads);
        Guarded?.EnterThread();

        // Without a context, an async void method would throw its exception on the thread pool.
        if (SynchronizationContext.Current is null or DelivererFlowContext && !host.IsSimulated && TaskScheduler.Current == TaskScheduler.Default)
        {
            SynchronizationContext.SetSynchronizationContext(_poolContext ??= new FlowContext(this, FlowLane.Pool));
        }
    }

    private void OnThreadLeft()
    {
        Interlocked.Decrement(ref _threads);
        Guarded?.LeaveThread();
        if (SynchronizationContext.Current is FlowContext { Lane: FlowLane.Pool })
        {
            SynchronizationContext.SetSynchronizationContext(null);
        }

        if (Borrower == Thread.CurrentThread)
        {
            Borrower = null;
            Turn.Release();
        }
    }

    /// <summary>An async method gives its caller both contexts back when it first pauses.</summary>
    private async Task RunAsync(Func<ValueTask> code)
    {
        SynchronizationContext.SetSynchronizationContext(host.UsesContexts ? new FlowContext(this, FlowLane.InTurn) : null);
        Ambient.Value = this;
        try
        {
            await code().ConfigureAwait(true);
        }
        catch (Exception fault)
        {
            Interlocked.CompareExchange(ref _fault, fault, comparand: null);
            _wasGivenUp = true;
            if (fault is OutOfMemoryException && HasEnded)
            {
                // A large heap takes longer to fill than the caller waits.
                Guarded?.Finish(fault);
            }
        }

        _hasReturned = true;
        EndWork();
    }

    private void End(Exception? failure)
    {
        if (Interlocked.Exchange(ref _hasEnded, true))
        {
            return;
        }

        using var scope = ContextScope.None();
        if (failure is null && Volatile.Read(ref _fault) is { } late)
        {
            Report(late);
        }

        if (!host.IsSimulated)
        {
            Turn.Open();
        }

        _failure = failure;
        _ended.SetResult();
    }
}
