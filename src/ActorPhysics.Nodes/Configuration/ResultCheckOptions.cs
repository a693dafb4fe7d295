using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Hosting.Configuration;

/// <summary>What a replica does when it computes other results or effects than the log records.</summary>
public enum ResultCheckMode
{
    /// <summary>It serves nothing from that state, and takes the state from a replica that agrees with the log.</summary>
    Halt,

    /// <summary>It goes on with its own state, and its health is degraded.</summary>
    Warn,

    /// <summary>It neither logs nor checks digests.</summary>
    Off,
}

/// <summary>How replicas of an application's state machines check their results against the log. See docs/operations/halted-replicas.md.</summary>
public sealed record ResultCheckOptions
{
    public ResultCheckMode Mode { get; init; }

    /// <summary>How long a leader waits for a command that can carry its digests into the log, before it logs them in an entry of their own.</summary>
    [Within("1 ms", "10 s")]
    public TimeSpan Delay { get; init; } = TimeSpan.FromMilliseconds(100);
}
