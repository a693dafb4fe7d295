namespace ActorPhysics.Client.Streams;

/// <summary>An event to append.</summary>
public readonly record struct NewEvent(ReadOnlyMemory<byte> Data)
{
    /// <summary>0 for the next number. Any other must be above the stream's last one, and may leave a gap.</summary>
    public long Sequence { get; init; }

    /// <summary>The feeds that list the event, besides that of all events.</summary>
    public IReadOnlyCollection<string>? Tags { get; init; }
}

/// <summary>The conditions of an append. <c>default</c> has none.</summary>
public readonly record struct AppendOptions
{
    /// <summary>What the stream's last sequence number must be; 0 for a new stream.</summary>
    public long? ExpectedSequence { get; init; }

    /// <summary>What the stream's epoch must be: the result of <see cref="StreamClient.FenceAsync"/>, or 0 if it was never fenced.</summary>
    public long? Epoch { get; init; }

    /// <summary>Exempts the stream from retention for good. From then on it refuses appends without this flag.</summary>
    public bool Pin { get; init; }
}

/// <summary>A stored event.</summary>
/// <param name="Time">The log's time at the append. It never goes back within a stream.</param>
public sealed record StreamEvent(string Stream, long Sequence, ReadOnlyMemory<byte> Data, IReadOnlyList<string> Tags, DateTimeOffset Time);

/// <summary>An event of a feed.</summary>
/// <param name="Offset">Resumes the feed after this event.</param>
public sealed record FeedEvent(StreamEvent Event, FeedOffset Offset);

/// <summary>Events in order, and the stream's state at the same moment.</summary>
/// <param name="HasMore">The range has events after these.</param>
internal sealed record StreamPage(IReadOnlyList<StreamEvent> Events, StreamInfo Info, bool HasMore);

/// <summary>How much of a stream is kept. The oldest events go once any limit is passed. <c>default</c> keeps everything.</summary>
public readonly record struct StreamRetention
{
    public TimeSpan? MaxAge { get; init; }

    /// <summary>Counts the events' data. The newest event is kept even if it alone is larger.</summary>
    public long? MaxBytes { get; init; }

    public long? MaxEvents { get; init; }
}

/// <summary>A stream's state. All numbers are 0 for a stream that was never used.</summary>
public sealed record StreamInfo
{
    /// <summary>The highest number ever appended. Deletion and retention do not lower it.</summary>
    public long LastSequence { get; init; }

    public long DeletedThrough { get; init; }

    /// <summary>The last event that retention took.</summary>
    public long TrimmedThrough { get; init; }

    /// <summary>The lowest number that can be read from without a cliff.</summary>
    public long FirstSequence => Math.Max(DeletedThrough, TrimmedThrough) + 1;

    /// <summary>How many events are kept.</summary>
    public long Events { get; init; }

    /// <summary>The size of their data.</summary>
    public long Bytes { get; init; }

    /// <summary>The current writer's fencing token. Each fence raises it.</summary>
    public long Epoch { get; init; }

    public bool IsPinned { get; init; }

    public StreamRetention Retention { get; init; }
}

/// <summary>A named consumer's progress.</summary>
/// <param name="Position">The last sequence number that it committed.</param>
/// <param name="Lag">The stream's last sequence number minus the position.</param>
/// <param name="IsBelowCliff">Events after its position are gone, so its next read fails.</param>
public sealed record ConsumerInfo(string Name, long Position, long Lag, bool IsBelowCliff);
