using ActorPhysics.Actors.Ports;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>Adds to the reason of a failed attempt which time limit it has met. It changes only the words.</summary>
internal static class TimeLimits
{
    // We do not reference Polly, on which Microsoft.Extensions.Http.Resilience builds.
    private const string ResilienceTimeout = "Polly.Timeout.TimeoutRejectedException";

    public static DeliveryResult Explain(EffectDelivery delivery, DeliveryResult result, OutboxPolicy policy)
    {
        if (result.IsTimeout)
        {
            string limit = delivery.Timeout < policy.Timeout
                ? "The limit is the call's deadline (CallOptions.Deadline)."
                : $"If it needs longer, raise DestinationPolicy.Timeout of '{delivery.Effect.Destination}' (timeout in effects.policies).";
            return result with { Reason = $"{result.Reason}. {limit}" };
        }

        // The advice comes first, because a stored reason is cut off and the exception's message may be long.
        return AdviceFor(result.Fault) is { } advice ? result with { Reason = $"{advice} {result.Reason}" } : result;
    }

    /// <summary>A provider's SDK may have wrapped what its client threw.</summary>
    private static string? AdviceFor(Exception? fault) => fault switch
    {
        null => null,
        _ when fault.GetType().FullName == ResilienceTimeout =>
            "A resilience handler has timed out: raise its AttemptTimeout and TotalRequestTimeout, or remove it from this HttpClient.",
        OperationCanceledException { InnerException: TimeoutException } =>
            "The HTTP client has timed out before the destination's policy: raise HttpClient.Timeout, or the limit that follows.",
        _ => AdviceFor(fault.InnerException),
    };
}
