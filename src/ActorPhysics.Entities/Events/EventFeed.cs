using ActorPhysics.Client.Streams;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Entities.Events;

/// <param name="After">Resumes the feed after this event.</param>
internal sealed record StoredEvent(ByteString Key, EventRow Row, FeedOffset After)
{
    public ulong KeyHash { get; } = HashPoint.Of(Key.Span).Value;
}

/// <summary>The events of one entity type, from all shards. It is read as the feed of a stream is, so it outlasts splits and merges.</summary>
internal sealed class EventFeed(EntityClient entities, EntityType type)
{
    public const int BatchEvents = 256;

    private EntityCaller Caller => entities.Caller;

    /// <summary>False for a position that the cluster keeps, which goes back together with the events.</summary>
    public bool ChecksHistory { get; init; } = true;

    /// <summary>Returns the next events. It is empty only at the end, unless it waits there for more.</summary>
    /// <exception cref="EntityException">The cluster no longer has the history that the offset comes from.</exception>
    public Task<List<StoredEvent>> ReadAsync(FeedOffset after, bool waits, CancellationToken cancellation) =>
        ReadAsync(after, waits, onEnd: null, cancellation);

    /// <summary>Returns the next events, and at the end also those of transactions that some shards have yet to finish.</summary>
    public async Task<List<StoredEvent>> ReadCommittedAsync(FeedOffset after, CancellationToken cancellation)
    {
        if (await ReadAsync(after, waits: false, cancellation).ConfigureAwait(false) is [_, ..] events)
        {
            return events;
        }

        // A list waits for the locks on its type, which the feed passes.
        var scan = new Scan { Prefix = type.Prefix, Limit = 1 };
        await new EntityScan(Caller, entities.Timeout).ReadShardsAsync(scan, cancellation).ConfigureAwait(false);
        return await ReadAsync(after, waits: false, cancellation).ConfigureAwait(false);
    }

    /// <param name="onEnd">Is called before each wait.</param>
    public async Task<List<StoredEvent>> ReadAsync(FeedOffset after, bool waits, Action? onEnd, CancellationToken cancellation)
    {
        await entities.RequireKnownAsync(type, cancellation).ConfigureAwait(false);
        await Caller.MapAsync(entities.Timeout, cancellation).ConfigureAwait(false);
        var source = new FeedSource(Caller.Client, Caller.Space, entities.Timeout, BatchEvents)
        {
            Encode = static request => EntityRequests.Encode(new EntityRequest { Feed = request, ReadsEvents = request.ReadFeed is not null }),
        };
        var reader = new FeedReader(source, new ReadFeed { Tag = type.Prefix, TakesShortPage = true }, after, isLive: waits)
        {
            Check = ChecksHistory ? new EventFeedCheck(source, type.Prefix) : null,
        };
        List<StoredEvent> events = [];
        while (true)
        {
            await reader.BeginPassAsync(cancellation).ConfigureAwait(false);
            while (events.Count < BatchEvents && await reader.TakeAsync(cancellation).ConfigureAwait(false) is { } entry)
            {
                events.Add(new StoredEvent(entry.Stream, EventRow.Parser.ParseFrom(entry.Event.Data), reader.Offset));
            }

            if (events.Count > 0 || !waits)
            {
                return events;
            }

            onEnd?.Invoke();
            await reader.WaitAsync(hadNews: false, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>A position outside the cluster names it, because a restore takes events back.</summary>
    public string TokenOf(FeedOffset offset) => $"{offset}~{type.Name}~{Caller.Client.GetCore().Cluster}";

    /// <exception cref="EntityException">The token is malformed, or of another cluster.</exception>
    public async Task<FeedOffset> ParseAsync(string? token, CancellationToken cancellation)
    {
        await Caller.MapAsync(entities.Timeout, cancellation).ConfigureAwait(false);
        if (string.IsNullOrEmpty(token))
        {
            return FeedOffset.Start;
        }

        if (token.Split('~') is not [var position, var name, _] || name != type.Name || !FeedOffset.TryParse(position, out FeedOffset? offset))
        {
            throw new EntityException(EntityFailure.InvalidRequest, $"The token is not one of an event of '{type.Name}'.");
        }

        return token == TokenOf(offset) ? offset : throw EventFeedCheck.LostPosition();
    }
}
