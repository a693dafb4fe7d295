using System.Diagnostics;

namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>One running attempt, and for how long none of its code has run. Only the wait that moves the clock may look at it.</summary>
/// <param name="limit">Cancelling it times the attempt out.</param>
/// <param name="due">When the attempt times out on the test's clock.</param>
internal sealed class WatchedAttempt(CancellationTokenSource limit, DateTimeOffset due, Action<WatchedAttempt> ended) : IDisposable
{
    private static readonly AsyncLocal<WatchedAttempt?> Ambient = new(OnThreadChangedAttempt);

    // Each look passes through the thread pool. A longer gap between two shows a busy machine, which has held the function up too.
    private static readonly TimeSpan LongestGap = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private bool _hasEnded;
    private int _threads;
    private int _resumptions;
    private int _seenResumptions;
    private long _lastLook = Stopwatch.GetTimestamp();
    private DateTimeOffset _seenAt;

    public DateTimeOffset Due => due;

    public bool HasTimedOut => limit.IsCancellationRequested;

    /// <summary>On the test's clock.</summary>
    public DateTimeOffset LastRanAt { get; private set; }

    /// <summary>The real time since its code last ran.</summary>
    public TimeSpan Silence { get; private set; }

    /// <summary>The real time since the test's clock last moved.</summary>
    public TimeSpan AtThisTime { get; private set; }

    public bool IsHung { get; set; }

    /// <summary>From now on, whatever runs in the caller's asynchronous flow counts as this attempt's code.</summary>
    public void Enter() => Ambient.Value = this;

    public void Look(DateTimeOffset now)
    {
        var gap = TimeSpan.FromTicks(Math.Min(Stopwatch.GetElapsedTime(_lastLook).Ticks, LongestGap.Ticks));
        _lastLook = Stopwatch.GetTimestamp();
        Silence += gap;
        AtThisTime = now == _seenAt ? AtThisTime + gap : TimeSpan.Zero;
        _seenAt = now;

        int resumptions = Volatile.Read(ref _resumptions);
        if (resumptions != _seenResumptions || Volatile.Read(ref _threads) > 0)
        {
            _seenResumptions = resumptions;
            Silence = TimeSpan.Zero;
            LastRanAt = now;
            IsHung = false;
        }
    }

    public bool IsDueAt(DateTimeOffset now) => now >= due && !HasTimedOut;

    public void TimeOut()
    {
        Interlocked.Increment(ref _resumptions);
        lock (_gate)
        {
            if (!_hasEnded)
            {
                _ = limit.CancelAsync();
            }
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _hasEnded = true;
        }

        ended(this);
    }

    private static void OnThreadChangedAttempt(AsyncLocalValueChangedArgs<WatchedAttempt?> change)
    {
        if (change.PreviousValue is { } left)
        {
            Interlocked.Decrement(ref left._threads);
        }

        if (change.CurrentValue is { } entered)
        {
            Interlocked.Increment(ref entered._threads);
            Interlocked.Increment(ref entered._resumptions);
        }
    }
}
