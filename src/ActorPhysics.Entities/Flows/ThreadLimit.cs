using System.Diagnostics;
using ThreadState = System.Diagnostics.ThreadState;

namespace ActorPhysics.Entities.Flows;

/// <summary>
/// How many threads may run handlers. More of them help when handlers block. When handlers compute, more only take the processors from the node's loop,
/// and its groups lose their leaders. One thread revises it, and any may read it or note a refusal.
/// </summary>
/// <param name="countRunnable">Counts the threads of the process that run or wait for a processor.</param>
/// <param name="systemLimit">How many threads the system grants the process, if that is known. Handlers get half of them.</param>
internal sealed class ThreadLimit(int processors, Func<int> countRunnable, int? systemLimit = null)
{
    private const int Most = 2048;
    private const int LeastPerProcessor = 4;

    // Counting threads takes milliseconds.
    private static readonly TimeSpan CountInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Stall = TimeSpan.FromSeconds(1);

    // Other processes may have caused the shortage, so it does not count for good.
    private static readonly TimeSpan RefusalLifetime = TimeSpan.FromMinutes(10);

    private readonly int _share = Math.Clamp((systemLimit ?? int.MaxValue) / 2, 1, Most);
    private volatile Refusal? _refusal;
    private TimeSpan? _countedAt;
    private (TimeSpan Since, long Ended) _stall;
    private volatile int _extra;

    public int Value => Math.Min(Ceiling, (LeastPerProcessor * processors) + _extra);

    /// <summary>How many threads may exist, so that the rest of the process can still start some.</summary>
    public int Ceiling => Math.Min(_share, _refusal?.Ceiling ?? Most);

    public static int CountRunnableThreads()
    {
        using var process = Process.GetCurrentProcess();
        return process.Threads.Cast<ProcessThread>().Count(thread => thread.ThreadState is ThreadState.Running or ThreadState.Ready or ThreadState.Standby);
    }

    /// <summary>Call when the system has refused a thread, beyond the <paramref name="threads"/> that handlers have.</summary>
    public void NoteRefusal(TimeSpan now, int threads) => _refusal = new Refusal(now, Math.Max(LeastPerProcessor, threads / 2));

    /// <summary>Call while no work waits for the limit.</summary>
    /// <param name="slow">Threads whose handler has run for a while.</param>
    public void Relax(int slow) => (_extra, _countedAt) = (Math.Min(_extra, 2 * slow), null);

    /// <summary>Call while work waits for the limit.</summary>
    /// <param name="waiting">Threads in a wait that the runtime knows. One in a system call is not among them.</param>
    /// <param name="ended">How many handlers have ended so far.</param>
    public void Press(TimeSpan now, int waiting, long ended)
    {
        if (now - _refusal?.At >= RefusalLifetime)
        {
            _refusal = null;
        }

        _extra = Math.Max(_extra, 2 * waiting);
        _stall = _countedAt is null || ended != _stall.Ended ? (now, ended) : _stall;
        _countedAt ??= now;
        if (now - _countedAt < CountInterval)
        {
            return;
        }

        _countedAt = now;
        if (AreProcessorsFree())
        {
            _extra = Math.Min(Most, _extra + Value);
        }
        else if (now - _stall.Since >= Stall)
        {
            // Handlers that spin for good must not stop all others.
            (_extra, _stall) = (Math.Min(Most, _extra + processors), (now, ended));
        }
    }

    private bool AreProcessorsFree()
    {
        try
        {
            return countRunnable() <= 2 * processors;
        }
        catch (SystemException)
        {
            // Counting opens files, which can fail. An exception on the monitor's thread would end the process.
            return false;
        }
    }

    private sealed record Refusal(TimeSpan At, int Ceiling);
}
