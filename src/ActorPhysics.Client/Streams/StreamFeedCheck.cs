using ActorPhysics.Wire.Protos.Streams;

namespace ActorPhysics.Client.Streams;

/// <summary>Looks an anchor up in its stream, so an offset serves for any feed of the space.</summary>
internal sealed class StreamFeedCheck(FeedSource source) : FeedCheck(source)
{
    public override FeedAnchor? AnchorOf(FeedEntry entry) => entry.Event is not { } record ? null : new FeedAnchor
    {
        Group = entry.Group,
        Clock = entry.Clock,
        Subject = entry.Stream,
        Number = record.Sequence,
        Digest = DigestOf(record),
    };

    public override Exception Loss(FeedOffset resume) => new FeedOffsetLostException(Source.Space.Space, resume);

    protected override async Task<bool> HasAsync(FeedAnchor anchor, CancellationToken cancellation)
    {
        var request = new StreamRequest { Stream = anchor.Subject, Read = new ReadEvents { From = anchor.Number, To = anchor.Number } };
        Reply<ReadOnlyMemory<byte>> reply = await Source.Space
            .ReadAsync(anchor.Subject.Memory, Source.Encode(request), ReadLevel.Strong, Source.Timeout, cancellation).ConfigureAwait(false);
        try
        {
            return StreamMapping.Decode(request, reply).Events is [var record]
                && record.Clock == anchor.Clock && DigestOf(record) == anchor.Digest;
        }
        catch (StreamCliffException)
        {
            // It was deleted or trimmed.
            return true;
        }
    }
}
