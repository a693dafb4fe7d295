namespace ActorPhysics.Entities.Crashes;

/// <summary>One run of some work. It is named in the slot of each thread that it occupies, and so in none while it awaits. Thread-safe.</summary>
internal sealed class GuardedRun(CrashGuard guard, Work work, bool isTrial)
{
    private static readonly AsyncLocal<GuardedRun?> Ambient = new(static change =>
    {
        change.PreviousValue?.LeaveThread();
        change.CurrentValue?.EnterThread();
    });

    private volatile bool _hasFinished;
    private long _allocatedBytes;

    public Work Work => work;

    public bool HasFinished => _hasFinished;

    /// <summary>On the threads that it has left. The watcher sees little of work that computes briefly between its awaits.</summary>
    public long AllocatedBytes => Volatile.Read(ref _allocatedBytes);

    /// <summary>Once the run has begun, only the watcher sets it.</summary>
    public Conduct Conduct { get; set; } = new(isTrial);

    /// <summary>Marks this thread for a block without an <c>await</c>.</summary>
    public static Section OnThisThread(GuardedRun? run)
    {
        run?.EnterThread();
        return new Section(run);
    }

    public void EnterThread()
    {
        // A shared service that the work has started may keep its execution context for good.
        // A debugger that is stopped at a breakpoint kills the process, which would count against the work.
        if (!_hasFinished && !Debugging.IsOn)
        {
            guard.Slots?.Own?.Enter(this);
            guard.WakeWatcher();
        }
    }

    public void OnAllocated(long bytes) => Interlocked.Add(ref _allocatedBytes, bytes);

    public void LeaveThread() => guard.Slots?.Own?.Leave(this);

    /// <summary>Runs code that is no flow, follows it from thread to thread, and finishes with it.</summary>
    public async Task FollowAsync(Func<Task> code)
    {
        Ambient.Value = this;
        try
        {
            await code().ConfigureAwait(false);
            Finish(fault: null);
        }
        catch (Exception fault)
        {
            Finish(fault);
            throw;
        }
    }

    /// <summary>The code has returned or thrown. Code that was merely abandoned has not, and may still end the process.</summary>
    public void Finish(Exception? fault)
    {
        // With the fence, either this thread sees a warning of the run, or the watcher sees its end.
        Interlocked.Exchange(ref _hasFinished, true);
        guard.OnFinished(this, fault);
    }

    internal readonly ref struct Section(GuardedRun? run)
    {
        public void Dispose() => run?.LeaveThread();
    }
}
