using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Causal;

internal static partial class CausalLog
{
    [LoggerMessage(1501, LogLevel.Warning, "A write for causal space '{Space}' failed and will be retried: {Reason}")]
    public static partial void WriteFailed(ILogger logger, string space, string reason);

    [LoggerMessage(1502, LogLevel.Error, "The data of causal space '{Space}' is damaged or partly gone. The other members send what they have. Updates that only this disk had may be "
        + "lost, and the escrow rights of its earlier runs stay frozen: {Reason}")]
    public static partial void Damaged(ILogger logger, string space, string reason);

    [LoggerMessage(1503, LogLevel.Warning, "The node's list of replicas has lost its entry for causal space '{Space}'. The data is kept, and the escrow rights of earlier runs stay frozen.")]
    public static partial void Forgotten(ILogger logger, string space);
}
