using ActorPhysics.Client.Streams;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Entities.Watches;

/// <summary>Checks that the changes which a watch has shown are still in the feed. An erasure empties them, so only their clocks count.</summary>
/// <param name="prefix">Null for one entity.</param>
internal sealed class ChangeFeedCheck(FeedSource source, ByteString watched, ByteString? prefix) : EntityFeedCheck(source, watched)
{
    public static EntityException LostToken() => new(EntityFailure.Cliff, $"The token is {Causes}. Watch again without a token.");

    public static FeedAnchor AnchorOf(ByteString key, ulong clock, ulong group) => new() { Group = group, Clock = clock, Subject = SubjectOf(key) };

    public override FeedAnchor? AnchorOf(FeedEntry entry) =>
        entry.Stream.Span.StartsWith((prefix ?? Tag).Span) ? AnchorOf(entry.Stream, entry.Clock, entry.Group) : null;

    public override Exception Loss(FeedOffset resume) => LostToken();

    protected override async Task<bool> HasAsync(FeedAnchor anchor, CancellationToken cancellation)
    {
        if (prefix is null && anchor.Subject != SubjectOf(Tag))
        {
            return true;
        }

        // If another history has trimmed its feed past the anchor, the watch itself meets that cliff.
        return await FindAsync(anchor, cancellation).ConfigureAwait(false) is { } entry && (entry.Stream.IsEmpty || entry.Clock == anchor.Clock);
    }
}
