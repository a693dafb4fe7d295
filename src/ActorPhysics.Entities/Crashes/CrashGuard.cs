using ActorPhysics.Entities.Flows;
using Google.Protobuf;

namespace ActorPhysics.Entities.Crashes;

/// <summary>
/// Admits the application's code on one node: it refuses what is set aside, and lets suspects begin one at a time. It does nothing in a process
/// that is no node. Thread-safe. See docs/design/crashes.md.
/// </summary>
internal sealed class CrashGuard
{
    // After that a suspect runs all the same, but not as a trial.
    private const int LongestWaitMs = 10_000;
    private const int PollMs = 10;

    private readonly Lock _gate = new();
    private volatile CrashRecord _evidence = new(build: 0);
    private GuardedRun? _trial;

    /// <summary>Raised on the thread that has changed the evidence.</summary>
    public event Action? Changed;

    public static long NowMs => TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();

    public CrashRecord Evidence => _evidence;

    /// <summary>Of the node's activations and of all its clients' transactions.</summary>
    public BlockedHandlers Blocked { get; } = new();

    public long HeapLimitBytes { get; set; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>Null on a node without the file.</summary>
    public ThreadSlots? Slots { get; set; }

    /// <summary>Whether a node may be about to return with the evidence that would spare this one a trial.</summary>
    public bool AwaitsPeers { get; set; }

    /// <summary>The trial for which other suspects wait.</summary>
    public GuardedRun? Trial => Volatile.Read(ref _trial);

    /// <summary>Set when the watcher has something to do. The watcher resets it.</summary>
    public ManualResetEventSlim Activity { get; } = new(initialState: false, spinCount: 0);

    public static ulong NewEnd() => (ulong)Random.Shared.NextInt64();

    /// <summary>Waits for the turn of a suspect, and goes on in a thread that user code may block.</summary>
    /// <returns>Null if there is nothing to guard.</returns>
    /// <exception cref="EntityException">The work is set aside.</exception>
    public ValueTask<GuardedRun?> BeginAsync(in Work work, FlowHost flows) =>
        TryBegin(work, mayWait: true, out GuardedRun? run) ? new(run) : new(WaitForTurnAsync(work, flows));

    /// <summary>Runs code that cannot wait for its turn.</summary>
    /// <exception cref="EntityException">The work is set aside.</exception>
    public T Run<T>(in Work work, Func<T> code)
    {
        TryBegin(work, mayWait: false, out GuardedRun? run);
        using GuardedRun.Section section = GuardedRun.OnThisThread(run);
        try
        {
            T result = code();
            run?.Finish(fault: null);
            return result;
        }
        catch (Exception fault) when (run is not null)
        {
            run.Finish(fault);
            throw;
        }
    }

    /// <summary>Runs code that is no flow.</summary>
    /// <exception cref="EntityException">The work is set aside.</exception>
    public async Task RunAsync(Work work, FlowHost flows, Func<Task> code)
    {
        GuardedRun? run = await BeginAsync(work, flows).ConfigureAwait(false);
        await (run?.FollowAsync(code) ?? code()).ConfigureAwait(false);
    }

    public void OnFinished(GuardedRun run, Exception? fault)
    {
        if (fault?.GetBaseException() is not OutOfMemoryException)
        {
            if (_evidence.Against(run.Work) is not null)
            {
                Acquit(run.Work);
            }
        }
        else if (run.Conduct.FillsHeap || run.AllocatedBytes >= HeapLimitBytes / 4)
        {
            // The exception could as well have hit a thread that the process cannot lose, and may do so at the next attempt.
            Learn(Incident.AllOf(NewEnd(), _evidence.Build, [(run.Work, Sign.FillsHeap)], NowMs));
        }

        EndTurn(run);
    }

    /// <summary>
    /// The run is about to end this process. It is set aside now, so that the other nodes hear of it before they get
    /// the same work. If it ends after all, that acquits it.
    /// </summary>
    public void WarnOf(GuardedRun run)
    {
        Learn([new Incident(NewEnd(), _evidence.Build, run.Work, CrashRecord.Proof, NowMs)]);
        if (run.HasFinished)
        {
            Acquit(run.Work);
        }
    }

    /// <summary>Lets the next suspect begin.</summary>
    public void EndTurn(GuardedRun run)
    {
        if (run.Conduct.IsTrial)
        {
            Interlocked.CompareExchange(ref _trial, null, run);
        }
    }

    public void SetBuild(ulong build) => Change(build, static (evidence, own) => new CrashRecord(own, evidence.Incidents));

    public void Learn(IEnumerable<Incident> incidents) => Change(incidents, static (evidence, more) => evidence.Merge(more, NowMs));

    /// <inheritdoc cref="CrashRecord.Pardon"/>
    public void Pardon(ByteString entity) => Change(entity, static (evidence, key) => evidence.Pardon(key, NowMs));

    public void WakeWatcher()
    {
        if (!Activity.IsSet)
        {
            Activity.Set();
        }
    }

    private void Acquit(Work work) => Change(work, static (evidence, work) => evidence.Acquit(work, NowMs));

    private bool TryBegin(in Work work, bool mayWait, out GuardedRun? run)
    {
        Charge? charge = _evidence.Against(work);
        if (charge is { IsProven: true })
        {
            throw new EntityException(EntityFailure.SetAside, $"Not run: {charge.Describe()}.");
        }

        if (charge is null || Slots is null)
        {
            run = charge is null && Slots is null ? null : new GuardedRun(this, work, isTrial: false);
            return true;
        }

        run = null;
        if (mayWait && AwaitsPeers && charge is { Scope: Scope.Request, Points: >= CrashRecord.Proof / 2 })
        {
            return false;
        }

        run = new GuardedRun(this, work, isTrial: true);
        if (Interlocked.CompareExchange(ref _trial, run, comparand: null) is null)
        {
            WakeWatcher();
            return true;
        }

        // A kill must not make all entities of a type wait for each other.
        run = new GuardedRun(this, work, isTrial: false);
        return !mayWait || charge is { Scope: Scope.Type, Points: < CrashRecord.Proof };
    }

    private async Task<GuardedRun?> WaitForTurnAsync(Work work, FlowHost flows)
    {
        long until = Environment.TickCount64 + LongestWaitMs;
        GuardedRun? run;
        do
        {
            await Task.Delay(PollMs, CancellationToken.None).ConfigureAwait(false);
            await flows.SwitchThread();
        }
        while (!TryBegin(work, mayWait: Environment.TickCount64 < until, out run));
        return run;
    }

    private void Change<T>(T argument, Func<CrashRecord, T, CrashRecord> change)
    {
        lock (_gate)
        {
            CrashRecord next = change(_evidence, argument);
            if (next == _evidence)
            {
                return;
            }

            _evidence = next;
        }

        WakeWatcher();
        Changed?.Invoke();
    }
}
