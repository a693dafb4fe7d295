namespace ActorPhysics.Entities.Progress;

/// <summary>The times on which attempts, leaders and readers agree. See docs/design/progress.md.</summary>
internal static class ProgressTimes
{
    /// <summary>An attempt without news reports this often, and so refills a new leader.</summary>
    public static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(1);

    /// <summary>How long a leader holds a reader's request.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    /// <summary>How long a leader waits for pieces that an attempt may still bring.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>How long the pieces of an ended call are kept.</summary>
    public static readonly TimeSpan Retention = TimeSpan.FromSeconds(30);
}
