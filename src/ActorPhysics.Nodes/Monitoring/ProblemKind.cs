namespace ActorPhysics.Nodes.Monitoring;

/// <summary>The problems that other code tells apart.</summary>
internal enum ProblemKind
{
    Other,
    SilentNode,
    SilentGroup,
    Starting,
    Stopped,

    /// <summary>A group has no leader, because a command halted all its replicas.</summary>
    PoisonedGroup,
    Repairing,
    FullDisk,
    NoRoomOnQuorum,
    Quota,
    OutOfSync,
    BelowMinInSync,
    Warning,
    ClusterSplit,
    NotServing,
    FoundedTwice,
    WrongClock,
    SlowNode,
    StalledNode,
    StalledQuorum,

    /// <summary>Owed work is late, given up or paused. Nodes and replicas are not at fault.</summary>
    Backlog,

    /// <summary>A group has fewer copies than it should, and the nodes could hold more.</summary>
    MissingCopies,

    /// <summary>A group has one copy by choice, in a cluster of several nodes.</summary>
    SingleCopy,

    /// <summary>Work of an entity is not run, because it ends the process.</summary>
    SetAside,

    /// <summary>Continuous backup fails, or is behind.</summary>
    Archive,

    /// <summary>A consumer or a projection of events keeps failing, or hangs.</summary>
    StalledConsumer,

    /// <summary>A handler does not stop or multiplies messages, or a partition is too large.</summary>
    Entities,
}
