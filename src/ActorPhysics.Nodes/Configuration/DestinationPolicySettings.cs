using ActorPhysics.Effects;
using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Hosting.Configuration;

/// <summary>The policy of one destination. What is null comes from its policy in code, or else from <c>effects</c>.</summary>
public sealed record DestinationPolicySettings
{
    /// <summary>A destination of the settings or of the code, or the queue <c>$timers</c> or <c>$entity</c>.</summary>
    public required string Name { get; init; }

    /// <inheritdoc cref="DestinationPolicy.MaxInFlight"/>
    [Within("1", "10000")]
    public int? MaxInFlight { get; init; }

    /// <inheritdoc cref="DestinationPolicy.MaxRunningPerKey"/>
    [Within("1", "10000")]
    public int? MaxRunningPerKey { get; init; }

    /// <inheritdoc cref="DestinationPolicy.RatePerSecond"/>
    [Within("0.001", "1000000")]
    public double? RatePerSecond { get; init; }

    /// <inheritdoc cref="DestinationPolicy.Timeout"/>
    [Within("10 ms", "1 h")]
    public TimeSpan? Timeout { get; init; }

    /// <inheritdoc cref="DestinationPolicy.MinBackoff"/>
    [Within("1 ms", "1 h")]
    public TimeSpan? MinBackoff { get; init; }

    /// <inheritdoc cref="DestinationPolicy.MaxBackoff"/>
    [Within("1 ms", "1 d")]
    public TimeSpan? MaxBackoff { get; init; }

    /// <inheritdoc cref="DestinationPolicy.MaxAttempts"/>
    [Within("1", "1000000")]
    public int? MaxAttempts { get; init; }

    /// <inheritdoc cref="DestinationPolicy.MaxBacklog"/>
    [Within("1", "1000000000")]
    public long? MaxBacklog { get; init; }

    /// <inheritdoc cref="DestinationPolicy.ProxyRetries"/>
    public bool? ProxyRetries { get; init; }

    /// <inheritdoc cref="DestinationPolicy.LogsAttempts"/>
    public bool? LogsAttempts { get; init; }

    /// <inheritdoc cref="DestinationPolicy.AfterRewind"/>
    public AfterRewind? AfterRewind { get; init; }

    internal DestinationPolicy ToPolicy() => new()
    {
        MaxInFlight = MaxInFlight,
        MaxRunningPerKey = MaxRunningPerKey,
        RatePerSecond = RatePerSecond,
        Timeout = Timeout,
        MinBackoff = MinBackoff,
        MaxBackoff = MaxBackoff,
        MaxAttempts = MaxAttempts,
        MaxBacklog = MaxBacklog,
        ProxyRetries = ProxyRetries,
        LogsAttempts = LogsAttempts,
        AfterRewind = AfterRewind,
    };
}
