using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Requests;

/// <summary>
/// Counts the requests of one client that end without an answer. A node cannot count them, because it does not learn
/// which of its refusals the client retries, nor when a caller's time is up. Thread-safe.
/// </summary>
internal sealed class CallerFailures
{
    /// <summary>Hears each reason, on any thread and maybe under the client's gate, so it must not block.</summary>
    public Action<string>? Listener { get; set; }

    public void Count(string reason)
    {
        ClientMetrics.Failed(reason);
        Listener?.Invoke(reason);
    }

    /// <summary>Counts only calls, commands and reads in a space, and not what the client asks for itself.</summary>
    public void Count(PendingRequest request, Exception failure)
    {
        bool isInSpace = request.Space is not null || !request.Scope.IsEmpty;
        if (isInSpace
            && request is { IsInternal: false, Kind: RequestKind.Entity or RequestKind.Command or RequestKind.Read }
            && ReasonOf(failure) is { } reason)
        {
            Count(reason);
        }
    }

    /// <summary>Null if the caller has left, a machine has answered, or a scan will follow its shard's keys.</summary>
    private static string? ReasonOf(Exception failure) => failure switch
    {
        RequestTimedOutException => nameof(ResponseOutcome.TimedOut),
        OverloadedException => nameof(ResponseOutcome.Overloaded),
        SessionExpiredException => nameof(ResponseOutcome.SessionExpired),
        OutcomeUnknownException { Cause: UnknownCause.Deadline or UnknownCause.LaterRefusal } => "OutcomeUnknown",
        RequestRefusedException { Code: RefusalCode.QuotaReached } => "Quota",
        RequestRefusedException { Outcome: ResponseOutcome.Refused } => null,
        RequestRefusedException { Outcome: ResponseOutcome.WrongShard or ResponseOutcome.NoSuchGroup } => null,
        RequestRefusedException refusal => Enum.GetName(refusal.Outcome),
        _ => null,
    };
}
