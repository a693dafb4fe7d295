using ActorPhysics.Core.Outbox;

namespace ActorPhysics.Effects;

/// <summary>How effects and calls go to one destination. What is null comes from the settings in <c>effects</c>.</summary>
public sealed record DestinationPolicy
{
    /// <summary>The attempts of one group that may be under way at once, from 1 to 10,000.</summary>
    public int? MaxInFlight { get; init; }

    /// <summary>
    /// How many calls of entities may run at once for one tenant or other key, in the whole cluster; from 1 to 10,000. The others wait their turn.
    /// See docs/guide/entities-call-limits.md.
    /// </summary>
    public int? MaxRunningPerKey { get; init; }

    /// <summary>The attempts that may begin in a second in the whole cluster, from 0.001 to 1,000,000. Each node gets an equal share.</summary>
    public double? RatePerSecond { get; init; }

    /// <summary>How long an attempt may take, from 10 ms to 1 h.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>The pause after a first failure, from 1 ms to 1 h. It doubles with each further one.</summary>
    public TimeSpan? MinBackoff { get; init; }

    /// <summary>The longest pause, from 1 ms to 1 d.</summary>
    public TimeSpan? MaxBackoff { get; init; }

    /// <summary>After so many failures an item is given up; from 1 to 1,000,000. For a machine's effect, each leader counts anew.</summary>
    public int? MaxAttempts { get; init; }

    /// <summary>While a shard of entities owes so many items to the destination, whatever would add to them waits; from 1 to 1,000,000,000.</summary>
    public long? MaxBacklog { get; init; }

    /// <summary>
    /// Whether a proxy or service mesh on the way may repeat a request, as is assumed by default. A refusal is then
    /// certain only if it speaks for earlier copies too.
    /// </summary>
    public bool? ProxyRetries { get; init; }

    /// <summary>
    /// Whether the start of each attempt at an entity's call is logged, so that a new leader does not repeat it. By default it is if
    /// <see cref="Timeout"/> is above 30 s. With a <see cref="MaxAttempts"/> of 1 it always is. See docs/guide/entities-long-calls.md.
    /// </summary>
    public bool? LogsAttempts { get; init; }

    /// <summary>
    /// Whether its calls and effects wait for an operator after a restore or a forced recovery. By default they do.
    /// See docs/operations/backup.md.
    /// </summary>
    public AfterRewind? AfterRewind { get; init; }

    /// <summary>What is wrong with the name of a policy; null if nothing is.</summary>
    internal static string? MistakeInName(string destination) => destination.StartsWith('$') && !OwedQueues.IsOfEntities(destination)
        ? $"the only queues whose names begin with $ are {OwedQueues.Timers} and {OwedQueues.Messages}"
        : null;

    /// <summary>The first value that is wrong; null if none is.</summary>
    internal string? FindMistake() => this switch
    {
        { MaxInFlight: < 1 or > 10_000 } => $"{nameof(MaxInFlight)} must be from 1 to 10,000",
        { MaxRunningPerKey: < 1 or > 10_000 } => $"{nameof(MaxRunningPerKey)} must be from 1 to 10,000",
        { RatePerSecond: < 0.001 or > 1_000_000 or double.NaN } => $"{nameof(RatePerSecond)} must be from 0.001 to 1,000,000",
        { Timeout: { TotalMilliseconds: < 10 } or { TotalHours: > 1 } } => $"{nameof(Timeout)} must be from 10 ms to 1 h",
        { MinBackoff: { TotalMilliseconds: < 1 } or { TotalHours: > 1 } } => $"{nameof(MinBackoff)} must be from 1 ms to 1 h",
        { MaxBackoff: { TotalMilliseconds: < 1 } or { TotalDays: > 1 } } => $"{nameof(MaxBackoff)} must be from 1 ms to 1 d",
        { MaxAttempts: < 1 or > 1_000_000 } => $"{nameof(MaxAttempts)} must be from 1 to 1,000,000",
        { MaxBacklog: < 1 or > 1_000_000_000 } => $"{nameof(MaxBacklog)} must be from 1 to 1,000,000,000",
        { AfterRewind: { } after } when !Enum.IsDefined(after) => $"{nameof(AfterRewind)} must be Hold or Send",
        _ when MinBackoff > MaxBackoff => $"{nameof(MinBackoff)} must not be longer than {nameof(MaxBackoff)}",
        _ => null,
    };
}
