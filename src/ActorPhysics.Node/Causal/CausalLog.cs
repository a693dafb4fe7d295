using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosting.Causal;

internal static partial class CausalLog
{
    [LoggerMessage(1500, LogLevel.Error, "The replica of causal space '{Space}' has stopped: {Reason}")]
    public static partial void Stopped(ILogger logger, string space, string reason);

    [LoggerMessage(1501, LogLevel.Warning, "A write for causal space '{Space}' failed and will be retried: {Reason}")]
    public static partial void WriteFailed(ILogger logger, string space, string reason);

    [LoggerMessage(1502, LogLevel.Error, "The data of causal space '{Space}' is damaged. The other members send what they have; updates that only this disk had may be lost: {Reason}")]
    public static partial void Damaged(ILogger logger, string space, string reason);
}
