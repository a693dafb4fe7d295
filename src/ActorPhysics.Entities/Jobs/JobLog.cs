using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Jobs;

internal static partial class JobLog
{
    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "The job {Type}/{Id} began beside release 0.5.0 and goes on after a restore. Its {Count} receivers from '{First}' to '{Last}' may "
            + "repeat their calls under other idempotency keys. Pause those destinations, and compare them with the providers' records")]
    public static partial void KeysMayDiffer(ILogger logger, string type, string id, int count, string first, string last);
}
