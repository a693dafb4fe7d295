using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Wire.Outbox;

/// <summary>What the HTTP status of a delivery means, for sender and receiver alike.</summary>
[Experimental("APINTERNAL")]
public static class EffectStatus
{
    /// <summary>
    /// Whether the sender tries again, so that a receiver must roll back and store nothing. 401, 403 and 404 are included because a
    /// deployment causes them for a moment. Proxies answer 460 and 499 when a connection closes in the middle of a request.
    /// </summary>
    public static bool IsRetryable(int status) =>
        status is < 200 or (>= 300 and < 400) or 401 or 403 or 404 or 408 or 409 or 412 or 421 or 423 or 425 or 429 or 460 or >= 499;
}
