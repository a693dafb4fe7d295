using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Client.Streams;

/// <summary>What one shard has answered to the reader of a feed.</summary>
internal sealed record ShardReply(ShardAnswer Answer, byte[] Query, StreamReply Reply)
{
    public KeyRange Range => Answer.Range;

    /// <summary>Whether it was given to another reader, and so may be older than this one's position.</summary>
    public bool IsBorrowed { get; private init; }

    public KnownAnswer Known => new(
        Answer.Shard.Group,
        Answer.Shard.Range,
        ByteString.CopyFrom(Query),
        ByteString.CopyFrom(Answer.Reply.Result.Span));

    /// <summary>Null if it says nothing about the range.</summary>
    public ShardReply? BorrowFor(KeyRange range) => Range.Intersect(range) is { } shared
        ? this with { Answer = Answer with { Range = shared }, IsBorrowed = true }
        : null;

    /// <summary>Null unless the shard never showed this clock.</summary>
    public ulong? StartOfGapAt(ulong clock, bool withEpochGaps)
    {
        if (clock > Reply.Clock)
        {
            return IsBorrowed ? null : Reply.Clock;
        }

        return StartIn(Reply.Lost) ?? (withEpochGaps ? StartIn(Reply.EpochGaps) : null);

        // The sequence offset just before an event may have the clock before the event's.
        ulong? StartIn(ClockGaps? gaps) =>
            gaps?.Gaps.FirstOrDefault(gap => gap.After < clock && clock < gap.Before - 1)?.After;
    }
}
