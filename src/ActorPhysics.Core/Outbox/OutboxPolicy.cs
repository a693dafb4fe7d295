using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core;

namespace ActorPhysics.Protocol.Outbox;

/// <summary>How the effects of a group are delivered.</summary>
public sealed record OutboxPolicy
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Deliveries to one destination under way at once.</summary>
    public int MostInFlight { get; init; } = 64;

    /// <summary>After a failed attempt the next one waits for about this long, twice as long after each further one.</summary>
    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromMilliseconds(100);

    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The longest pause that a receiver can ask for, so that one wrong answer cannot block an ordering key for days.</summary>
    public TimeSpan MaxRetryAfter { get; init; } = TimeSpan.FromHours(1);

    /// <summary>An effect is given up after so many attempts under one leader.</summary>
    public uint MostAttempts { get; init; } = 50;

    /// <summary>How many ends one order tells the group; it becomes one command.</summary>
    public int MostEnds { get; init; } = 1000;

    /// <summary>Whether <see cref="MostInFlight"/> was set for this destination, and is no default.</summary>
    internal bool HasOwnSlots { get; init; }

    /// <summary>The calls of entities that may run at once for one key, in the whole cluster; null for no limit.</summary>
    internal int? MaxRunningPerKey { get; init; }

    /// <summary>How long an attempt may take.</summary>
    internal TimeSpan Timeout { get; init; } = DefaultTimeout;

    /// <summary>Attempts that may begin in a second, in the whole cluster; null for no limit.</summary>
    internal double? RatePerSecond { get; init; }

    /// <summary>While a shard of entities has so many items in the queue, whatever would add to it waits.</summary>
    internal long MostBacklog { get; init; } = 1_000_000;

    /// <summary>Whether a proxy on the way may send a request more than once.</summary>
    internal bool ProxyRetries { get; init; } = true;

    /// <summary>Whether attempts go on after a restore or a forced recovery, without an operator's release.</summary>
    internal bool SendsAfterRewind { get; init; }

    /// <summary>Null leaves it to the time-out.</summary>
    internal bool? WantsLoggedAttempts { get; init; }

    /// <summary>Whether the attempts at an entity's call are logged before they begin.</summary>
    internal bool LogsAttempts => MostAttempts == 1 || MaxRunningPerKey is not null || (WantsLoggedAttempts ?? Timeout > DefaultTimeout);

    /// <summary>The pause after so many failed attempts. Half of it is chance, so that what failed together does not come back together.</summary>
    /// <param name="retryAfter">What the receiver has asked for.</param>
    internal TimeSpan PauseAfter(uint attempts, TimeSpan retryAfter, SplitMix64 random)
    {
        double doubled = MinBackoff.Ticks * Math.Pow(2, Math.Clamp(attempts, 1, 30) - 1);
        var longest = TimeSpan.FromTicks((long)Math.Min(doubled, MaxBackoff.Ticks));
        TimeSpan pause = random.Between(longest / 2, longest);
        return TimeSpan.FromTicks(Math.Max(pause.Ticks, Math.Min(retryAfter.Ticks, MaxRetryAfter.Ticks)));
    }
}

/// <summary>The outcome of a delivery attempt.</summary>
public enum DeliveryOutcome
{
    /// <summary>The attempt failed or its outcome is unknown. It is retried.</summary>
    Failed = 0,

    /// <summary>It was carried out, now or before.</summary>
    Delivered = 1,

    /// <summary>The receiver refuses it permanently. It becomes a dead letter.</summary>
    Refused = 2,

    /// <summary>The receiver has seen a newer leader's token.</summary>
    Fenced = 3,
}

/// <summary>The result of a delivery attempt.</summary>
/// <param name="Reason">One line for operators; empty when delivered.</param>
public readonly record struct DeliveryResult(DeliveryOutcome Outcome, string Reason)
{
    /// <summary>The least pause before the next attempt, if the receiver asked for one; at most <see cref="OutboxPolicy.MaxRetryAfter"/> counts.</summary>
    public TimeSpan RetryAfter { get; init; }

    /// <summary>The receiver's answer as JSON, or the body of its error, for an entity that waits for it. State machines are not told.</summary>
    public ReadOnlyMemory<byte> Answer { get; init; }

    /// <summary>The HTTP status that came with <see cref="Answer"/>, from 100 to 999; null if there is none.</summary>
    public int? Status { get; init; }

    /// <summary>The media type of <see cref="Answer"/>, if it is known. A reply of type string may be <c>text/plain</c>.</summary>
    public string? MediaType { get; init; }

    /// <summary>Whether this is a result of <see cref="InDoubt"/>.</summary>
    public bool IsInDoubt { get; private init; }

    /// <summary>
    /// The reason without what the receiver has written, because no erasure reaches logs and traces.
    /// </summary>
    internal string ReasonForLog => Quote is null ? Reason : Reason.Replace(Quote, "", StringComparison.Ordinal);

    private string? Quote { get; init; }

    /// <summary>Says which part of the reason the receiver has written.</summary>
    [Experimental("APINTERNAL")]
    public DeliveryResult Quoting(string quote) => this with { Quote = quote };

    /// <summary>The same refusal, of which an earlier attempt may have been carried out.</summary>
    [Experimental("APINTERNAL")]
    public DeliveryResult WithDoubt() =>
        InDoubt($"{Reason} (an earlier attempt may have been carried out)") with
        {
            Status = Status,
            Answer = Answer,
            Quote = Quote,
        };

    /// <summary>The effect is not given up after this failure, whatever the number of attempts: an entity has yet to get its answer.</summary>
    internal bool MustRetry { get; init; }

    /// <summary>The body of a failure as its service's error type, in our own JSON conventions; null if it has none.</summary>
    internal string? Error { get; init; }

    [Experimental("APINTERNAL")]
    public static DeliveryResult Thrown(Exception fault) => Failed($"{fault.GetType().Name}: {fault.Message}") with { Fault = fault };

    /// <summary>Whether the attempt has used up the time that the node gave it.</summary>
    internal bool IsTimeout { get; private init; }

    [Experimental("APINTERNAL")]
    public static DeliveryResult TimedOut(string reason) => Failed(reason) with { IsTimeout = true };

    [Experimental("APINTERNAL")]
    public DeliveryResult WithError(string? error) => this with { Error = error };

    [Experimental("APINTERNAL")]
    public string ErrorOrEmpty() => Error ?? "";

    /// <summary>This build cannot make the call, so nothing was sent. An entity's call waits for another build, and uses up no attempt.</summary>
    [Experimental("APINTERNAL")]
    public static DeliveryResult NotStarted(string reason) => Failed(reason) with { IsNotStarted = true };

    /// <summary>The call was carried out, so it must not be repeated, but its reply cannot be stored.</summary>
    [Experimental("APINTERNAL")]
    public DeliveryResult WithLostReply(string reason) => this with { Reason = reason, IsReplyLost = true };

    [Experimental("APINTERNAL")]
    public bool HasLostReply() => IsReplyLost;

    internal bool IsNotStarted { get; private init; }

    private bool IsReplyLost { get; init; }

    /// <summary>What the deliverer threw, for the log.</summary>
    internal Exception? Fault { get; init; }

    public static DeliveryResult Delivered => new(DeliveryOutcome.Delivered, "");

    public static DeliveryResult Failed(string reason) => new(DeliveryOutcome.Failed, reason);

    public static DeliveryResult Refused(string reason) => new(DeliveryOutcome.Refused, reason);

    /// <summary>The effect may have been carried out, and no further attempt would tell. It ends as a refused one does.</summary>
    public static DeliveryResult InDoubt(string reason) => new(DeliveryOutcome.Refused, reason) { IsInDoubt = true };

    public static DeliveryResult Fenced(string reason) => new(DeliveryOutcome.Fenced, reason);
}
