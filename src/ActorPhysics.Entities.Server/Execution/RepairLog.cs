using ActorPhysics.Machines.Runtime;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// Logs every repair of an entity. The first few are warnings. The others are information, with one warning a minute that counts them, until a
/// minute passes without any. Used on the node loop.
/// </summary>
internal sealed partial class RepairLog(IEventLoop loop, ILogger logger) : ITimerTarget
{
    public const int MaxWarnings = 10;

    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private int _warnings;
    private long _uncounted;

    public void Report(string action, string entity)
    {
        if (_warnings == 0)
        {
            loop.SetTimer(loop.Now + Interval, this, tag: 0);
        }

        if (_warnings < MaxWarnings)
        {
            _warnings++;
            Repaired(logger, LogLevel.Warning, action, entity);
        }
        else
        {
            _uncounted++;
            Repaired(logger, LogLevel.Information, action, entity);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (_uncounted == 0)
        {
            _warnings = 0;
            return;
        }

        RepairedMore(logger, _uncounted);
        _uncounted = 0;
        loop.SetTimer(loop.Now + Interval, this, tag: 0);
    }

    [LoggerMessage(Message = "An operator has {Action} entity {Entity}")]
    private static partial void Repaired(ILogger logger, LogLevel level, string action, string entity);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "An operator has made {Count} more repair(s) of entities in the last minute. The level Information names each")]
    private static partial void RepairedMore(ILogger logger, long count);
}
