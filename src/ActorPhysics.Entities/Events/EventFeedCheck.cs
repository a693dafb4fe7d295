using ActorPhysics.Client;
using ActorPhysics.Client.Streams;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Entities.Events;

/// <summary>Checks that the events which a reader has seen are still there. Only an erasure may remove one, and that leaves a later mark.</summary>
/// <param name="type">"type/".</param>
internal sealed class EventFeedCheck(FeedSource source, ByteString type) : EntityFeedCheck(source, type)
{
    // Each search that misses without a loss takes another erasure of the same entity.
    private const int MaxSearches = 8;

    public override bool AnchorsSuffice => true;

    public static EntityException LostPosition() =>
        new(EntityFailure.Cliff, $"The position is {Causes}, which may have taken events back. Begin anew.");

    public static EntityException LostTables(string projection, Exception cause) => new(
        EntityFailure.Cliff,
        $"The tables of '{projection}' are {Causes}, and may show events that are lost. "
        + "Save what you need of them, and raise the projection's Version to rebuild them.",
        cause);

    public override FeedAnchor AnchorOf(FeedEntry entry) => new()
    {
        Group = entry.Group,
        Clock = entry.Clock,
        Subject = SubjectOf(entry.Stream),
        Number = RowOf(entry).Number,
        Digest = DigestOf(entry.Event),
    };

    public override Exception Loss(FeedOffset resume) => LostPosition();

    /// <summary>
    /// An erasure during a search removes the event, and puts its mark after the end of that search. So a search that finds nothing is repeated.
    /// </summary>
    protected override async Task<bool> HasAsync(FeedAnchor anchor, CancellationToken cancellation)
    {
        for (int search = 0; search < MaxSearches; search++)
        {
            if (await FindAsync(anchor, cancellation).ConfigureAwait(false) is { } entry)
            {
                return AnchorOf(entry).Equals(anchor)
                    || (IsErasure(entry) && await MayHaveErasedAsync(entry, anchor, cancellation).ConfigureAwait(false));
            }
        }

        return false;
    }

    /// <summary>A position comes from an event, so a cluster that has only later ones has not given it out.</summary>
    protected override async Task<bool> IsPlausibleAsync(FeedOffset offset, CancellationToken cancellation)
    {
        UInt128 furthest = offset.Segments().Max(segment => segment.Position);
        return await FindAsync(KeyRange.All, FeedOffset.Start, MayExplain, cancellation).ConfigureAwait(false) is not null;

        bool MayExplain(FeedEntry entry) => new UInt128(entry.Clock, entry.Group) <= furthest || IsErasure(entry);
    }

    /// <summary>False if the erased entity never had the anchor's event. An erasure by release 0.5.0 knows only its last 64 events.</summary>
    private async Task<bool> MayHaveErasedAsync(FeedEntry mark, FeedAnchor anchor, CancellationToken cancellation)
    {
        EventRow row = RowOf(mark);
        if (anchor.Number < 1 || anchor.Number >= row.Number)
        {
            return false;
        }

        uint? erased = ErasedEvents.ErasedClockIn(row, anchor.Number)
            ?? await ReadErasedClockAsync(mark.Stream, anchor.Number, cancellation).ConfigureAwait(false);
        return erased is null || erased == ErasedEvents.HashOfClock(anchor.Clock);
    }

    private async Task<uint?> ReadErasedClockAsync(ByteString key, long number, CancellationToken cancellation)
    {
        byte[] query = EntityRequests.Encode(new EntityRequest { Key = key, History = new ReadHistory { After = number - 1 } });
        Reply<ReadOnlyMemory<byte>> reply =
            await Source.Space
                .ReadAsync(EntityEnvelope.PlaceOf(key), query, ReadLevel.Strong, Source.Timeout, cancellation)
                .ConfigureAwait(false);
        return HistoryPage.Parser.ParseFrom(reply.Result.Span) is { HasErasedClock: true } page ? page.ErasedClock : null;
    }

    private static EventRow RowOf(FeedEntry entry) => EventRow.Parser.ParseFrom(entry.Event.Data);

    private static bool IsErasure(FeedEntry entry) => RowOf(entry).Event.Name.Length == 0;
}
