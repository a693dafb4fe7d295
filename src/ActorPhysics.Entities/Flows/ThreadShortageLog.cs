using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Flows;

/// <summary>Warns once a minute that calls wait for a thread. Any thread may add a logger, and one thread reports.</summary>
internal sealed partial class ThreadShortageLog
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    // The threads belong to the process, and must not keep a stopped node alive.
    private readonly ConditionalWeakTable<ILogger, object?> _loggers = [];
    private TimeSpan? _loggedAt;

    public void Add(ILogger logger) => _loggers.TryAdd(logger, null);

    public void Report(TimeSpan now, int threads)
    {
        if (now - _loggedAt < Interval)
        {
            return;
        }

        _loggedAt = now;
        foreach ((ILogger logger, _) in _loggers)
        {
            try
            {
                AllThreadsTaken(logger, threads);
            }
            catch (Exception closed) when (closed is AggregateException or InvalidOperationException)
            {
                // Its host has stopped, and an exception here would end the process.
            }
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Handlers occupy all {Threads} threads that they may have, so calls to other entities wait too. "
            + "Await in handlers instead of blocking, and give their I/O a timeout")]
    private static partial void AllThreadsTaken(ILogger logger, int threads);
}
