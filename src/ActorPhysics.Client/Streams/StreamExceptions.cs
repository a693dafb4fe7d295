namespace ActorPhysics.Client.Streams;

/// <summary>The stream is not at the sequence number that the append needs. Nothing was stored.</summary>
public sealed class StreamConflictException(string stream, long lastSequence)
    : RequestException($"Conflict: stream '{stream}' is at sequence number {lastSequence}, which is not what the append expected. Nothing was appended.")
{
    public string Stream { get; } = stream;
    public long LastSequence { get; } = lastSequence;
    public override bool MayHaveTakenEffect => false;
}

/// <summary>A later writer, or a later consumer of the same name, has taken over. This one must stop.</summary>
public sealed class StreamFencedException(string stream, string? consumer) : RequestException(consumer is null
    ? $"This writer of stream '{stream}' is fenced: another one has taken over."
    : $"Consumer '{consumer}' of stream '{stream}' is fenced: another one of that name has taken over, or it was deleted.")
{
    public string Stream { get; } = stream;

    /// <summary>Null for a writer.</summary>
    public string? Consumer { get; } = consumer;
    public override bool MayHaveTakenEffect => false;
}

/// <summary>The reader asked for events that are gone.</summary>
public sealed class StreamCliffException(string stream, long missingFrom, long missingThrough, bool wasDeleted) : RequestException(
    $"Cliff: events {missingFrom} to {missingThrough} of stream '{stream}' were {(wasDeleted ? "deleted" : "trimmed by retention")}. Resume at {missingThrough + 1}.")
{
    public string Stream { get; } = stream;

    /// <summary>In a feed this is 1, because an offset does not record how far each stream was read.</summary>
    public long MissingFrom { get; } = missingFrom;
    public long MissingThrough { get; } = missingThrough;
    public long ResumeAt => MissingThrough + 1;

    /// <summary>True if all of them were deleted on request; false if retention took any.</summary>
    public bool WasDeleted { get; } = wasDeleted;

    /// <summary>In a feed: the offset that resumes it past this cliff, skipping nothing else.</summary>
    public FeedOffset? ResumeOffset { get; init; }
    public override bool MayHaveTakenEffect => false;
}

/// <summary>The space no longer has the history that a feed's offset comes from, so events that were read may be lost.</summary>
public sealed class FeedOffsetLostException : RequestException
{
    internal FeedOffsetLostException(string space, FeedOffset resumeOffset)
        : base(
            $"The offset in space '{space}' is of another cluster, or from before a restore, a forced recovery or a return to older disks, "
            + $"which may have taken events back. Rebuild what you made of them, or keep it and resume at {resumeOffset}.") =>
        ResumeOffset = resumeOffset;

    /// <summary>Accepts the loss, and goes on with the events that were appended later.</summary>
    public FeedOffset ResumeOffset { get; }
    public override bool MayHaveTakenEffect => false;
}
