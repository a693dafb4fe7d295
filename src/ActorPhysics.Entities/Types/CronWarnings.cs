using System.Collections.Concurrent;
using ActorPhysics.Wire.Protos.Entities;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Types;

/// <summary>Logs once for each cron expression that means something else here than in a crontab. Thread-safe.</summary>
internal sealed partial class CronWarnings
{
    // An application may take its expressions from its users.
    private const int MaxExpressions = 100;

    private readonly ConcurrentDictionary<string, bool> _logged = new(StringComparer.Ordinal);

    public void Check(Schedule? schedule, EntityType type, ILogger? logger)
    {
        if (schedule is null || logger is null || !Calendar.RestrictsBothDays(schedule))
        {
            return;
        }

        if (_logged.Count < MaxExpressions && _logged.TryAdd(schedule.Cron, true))
        {
            BothDaysMustMatch(logger, schedule.Cron, type.Name);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The cron expression '{Cron}' of '{Type}' fires only when both its day of the month and its weekday match, whereas crontab "
            + "needs either. If you mean either, set two timers")]
    private static partial void BothDaysMustMatch(ILogger logger, string cron, string type);
}
