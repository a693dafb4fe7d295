using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Hosting.Configuration;

/// <summary>How a node runs entities.</summary>
public sealed record EntitySettings
{
    /// <summary>Refuses the transactions of clients that would run handlers in their own process, perhaps those of an older build.</summary>
    public bool HandlersOnNodesOnly { get; init; }

    /// <summary>Whether this node serves its own callers' reads from its replicas. See docs/guide/entities-reads.md.</summary>
    public bool LocalReads { get; init; } = true;

    /// <summary>The time within which erased data leaves the node's files. See docs/guide/entities-erasure.md.</summary>
    [Within("30 s", "365 d")]
    public TimeSpan ErasureDeadline { get; init; } = TimeSpan.FromDays(1);
}
