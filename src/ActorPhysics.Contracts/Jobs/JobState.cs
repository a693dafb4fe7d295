namespace ActorPhysics.Entities.Jobs;

public enum JobStatus
{
    Running,

    /// <summary>Every message is sent. One that fails is retried as usual, and may become a dead letter.</summary>
    Done,
    Stopped,
}

/// <summary>The progress of a bulk job. See docs/guide/entities-jobs.md.</summary>
public sealed class JobState
{
    public JobStatus Status { get; set; }

    /// <summary>How many states it has read.</summary>
    public long Examined { get; set; }

    public long Sent { get; set; }

    public DateTimeOffset StartedAt { get; set; }

    public DateTimeOffset? EndedAt { get; set; }
}
