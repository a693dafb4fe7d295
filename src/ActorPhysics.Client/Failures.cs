using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Client;

/// <summary>A request ended without a result. Check <see cref="MayHaveTakenEffect"/> before you retry a command.</summary>
public abstract class RequestException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>False if the command was not applied and never will be. If true, calling again may apply it twice.</summary>
    public abstract bool MayHaveTakenEffect { get; }

    /// <summary>The node's reason, if the last answer was that it cannot serve the request yet; otherwise null.</summary>
    internal string? PutOffBecause { get; set; }
}

/// <summary>Why a client stopped waiting for a command.</summary>
public enum UnknownCause
{
    Deadline,
    Cancellation,
    ClientClosed,

    /// <summary>A node refused a retry, and an earlier attempt was never answered.</summary>
    LaterRefusal,
}

/// <summary>
/// The client stopped waiting for a command that it had sent. The command may have been applied, or may be later: report neither success nor failure.
/// </summary>
public sealed class OutcomeUnknownException(UnknownCause cause, string lastTrouble, CancellationToken cancellation = default)
    : RequestException(
        $"The command's outcome is unknown ({cause}). {lastTrouble}".TrimEnd(),
        cause == UnknownCause.Cancellation ? new OperationCanceledException(cancellation) : null)
{
    public UnknownCause Cause { get; } = cause;
    public override bool MayHaveTakenEffect => true;
}

/// <summary>The deadline passed and nothing took effect: the request was a read, or was never accepted by any node.</summary>
public sealed class RequestTimedOutException(string lastTrouble)
    : RequestException($"{Summary}{(lastTrouble + " ").Replace(Summary, "", StringComparison.Ordinal)}".TrimEnd())
{
    // The trouble may be the message of another timeout.
    private const string Summary = "The deadline passed before the request was served. ";

    public override bool MayHaveTakenEffect => false;
}

/// <summary>The command's session has expired. This attempt was not applied, but an earlier one may have been. Later commands use a new session.</summary>
public sealed class SessionExpiredException(GroupId group, bool sentMoreThanOnce)
    : RequestException(
        $"The session with {group} has expired; the command was refused"
        + (sentMoreThanOnce ? ", and whether an earlier sending of it took effect can no longer be told." : " and has not taken effect."))
{
    public GroupId Group { get; } = group;
    public override bool MayHaveTakenEffect { get; } = sentMoreThanOnce;
}

/// <summary>The node or this client is overloaded. The request had no effect.</summary>
public sealed class OverloadedException(string detail, TimeSpan retryAfter) : RequestException($"Overloaded: {detail}")
{
    /// <summary>The node's advice on when to try again; zero when it gave none.</summary>
    public TimeSpan RetryAfter { get; } = retryAfter;
    public override bool MayHaveTakenEffect => false;
}

/// <summary>The request was refused; <see cref="Outcome"/> says why.</summary>
public sealed class RequestRefusedException(ResponseOutcome outcome, string detail)
    : RequestException($"{outcome}: {(detail.Length > 0 ? detail : "no reason given")}")
{
    public ResponseOutcome Outcome { get; } = outcome;

    /// <summary>For a bounded read that is too stale: the age of the replica's newest proof; null if it has none.</summary>
    public TimeSpan? ProofAge => Reply.ProofAge;

    /// <summary>For a read that is too stale: by how many entries the replica knows that it lags.</summary>
    public ulong KnownLagEntries => Reply.KnownLagEntries;

    /// <summary>The node's response; <c>default</c> if the client itself refused.</summary>
    internal Reply<ReadOnlyMemory<byte>> Reply { get; set; }

    /// <summary>Whether the request is known not to have left the client.</summary>
    internal bool WasNotSent { get; init; }

    internal RefusalCode Code { get; init; }

    /// <summary>The reason, without the outcome and the node's address.</summary>
    internal string Reason { get; set; } = detail;

    /// <summary>True only for <see cref="ResponseOutcome.ResultTooLarge"/>: the command did take effect, its result was dropped.</summary>
    public override bool MayHaveTakenEffect => Outcome == ResponseOutcome.ResultTooLarge;
}

/// <summary>
/// A group cannot serve a snapshot's moment: it is too old, or a transaction is in doubt. Do not catch this inside the callback of
/// <see cref="ActorPhysicsClient.ReadSnapshotAsync"/>, which retries with another moment.
/// </summary>
public sealed class SnapshotLostException(LogTime moment, MomentRefusal refusal) : RequestException($"{moment} cannot be read: {Reason(moment, refusal)}")
{
    public override bool MayHaveTakenEffect => false;

    internal MomentRefusal Refusal { get; } = refusal;

    /// <summary>How far the replica that refused had applied its log.</summary>
    internal Coordinate Frontier { get; init; }

    private static string Reason(LogTime moment, in MomentRefusal refusal) =>
        refusal.InDoubtSince is { } doubt ? $"a transaction is undecided since {doubt}."
        : moment < refusal.Since ? $"the oldest readable moment is {refusal.Since}."
        : $"the group's time is {refusal.Now}.";
}

/// <summary>No node could be reached; the message says why, node by node.</summary>
public sealed class ClusterUnreachableException(string detail, Exception? inner = null) : Exception(detail, inner);
