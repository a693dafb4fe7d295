using ActorPhysics.Entities.Crashes;

namespace ActorPhysics.Entities.Server.Crashes;

/// <summary>
/// A thread that notes in each slot what its work is doing, so that the next process can tell a crash from a kill. It also saves the evidence.
/// It sleeps while no work runs.
/// </summary>
internal sealed class WorkWatcher(CrashGuard guard, CrashFiles files) : IDisposable
{
    // .NET takes far longer than this to print the trace of an overflowed stack, and other threads run meanwhile.
    private const int PeriodMs = 20;

    // A trial that blocks must be seen to do so before a kill comes.
    private const int TrialPeriodMs = 2;

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    private readonly ManualResetEventSlim _stopping = new(initialState: false, spinCount: 0);
    private readonly float _heapLimitBytes = guard.HeapLimitBytes;
    private Thread? _thread;

    // Both are of the last look. The heap is null if no work computed then.
    private float? _heap;
    private GuardedRun? _quietTrial;

    public void Start()
    {
        _thread = new Thread(Run) { IsBackground = true, Name = "work watcher" };
        _thread.UnsafeStart();
    }

    /// <summary>Looks at every slot once, and returns whether another look is needed.</summary>
    public bool Look(int elapsedMs)
    {
        float? heapBefore = _heap;
        GuardedRun? quietTrial = guard.Trial;
        bool isAnyRunning = quietTrial is not null;
        _heap = null;
        foreach (ThreadSlot slot in guard.Slots?.All ?? [])
        {
            uint sequence = slot.Sequence;
            if (slot.Run is { } run)
            {
                Sign sign = Observe(slot, run, elapsedMs, heapBefore);
                slot.Note(sequence, sign);
                quietTrial = run == quietTrial && sign >= Sign.Sudden ? null : quietTrial;
                isAnyRunning = true;
            }
        }

        // A trial that awaits, blocks or lasts is no longer mistaken for another. At one look alone it may be between two threads.
        if (quietTrial is not null && quietTrial == _quietTrial)
        {
            guard.EndTurn(quietTrial);
        }

        _quietTrial = quietTrial;
        return isAnyRunning;
    }

    public void Dispose()
    {
        _stopping.Set();
        guard.Activity.Set();
        _thread?.Join(StopTimeout);
    }

    private Sign Observe(ThreadSlot slot, GuardedRun run, int elapsedMs, float? heapBefore)
    {
        if (slot.Owner.ThreadState.HasFlag(ThreadState.WaitSleepJoin))
        {
            return run.Conduct.SignWhileBlocked;
        }

        if (slot.Stack.IsReached)
        {
            // A stack stays reached, so it says nothing about the later work of a thread that has survived.
            if (!slot.HasWarned)
            {
                slot.HasWarned = true;
                guard.WarnOf(run);
            }

            return Sign.FillsStack;
        }

        float heap = _heap ??= GC.GetTotalMemory(forceFullCollection: false) / _heapLimitBytes;
        run.Conduct = run.Conduct.After(elapsedMs, heapBefore ?? heap, heap);
        return run.Conduct.SignWhileBusy;
    }

    private void Run()
    {
        using var faults = new UnhandledFaults(guard);
        for (int periodMs = PeriodMs; !_stopping.Wait(periodMs); periodMs = guard.Trial is null ? PeriodMs : TrialPeriodMs)
        {
            try
            {
                guard.Activity.Reset();
                bool isAnyRunning = Look(periodMs);
                files.Save();
                if (!isAnyRunning && !_stopping.IsSet)
                {
                    guard.Activity.Wait();
                }
            }
            catch (OutOfMemoryException)
            {
                // The work that is being watched may have taken it all. The next look tries again.
            }
        }

        files.Close();
    }
}
