using System.Runtime.CompilerServices;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Client.Streams;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace ActorPhysics.Akka.Plugins;

internal sealed class StreamReadJournalProvider(ExtendedActorSystem system, Config config) : IReadJournalProvider
{
    public IReadJournal GetReadJournal() => new ActorPhysicsReadJournal(
        system,
        config.GetString("write-plugin") is { Length: > 0 } id ? id : ActorPhysicsPersistence.JournalId,
        hasSequenceOffsets: config.GetString("offsets", "vector") switch
        {
            "vector" => false,
            "sequence" => true,
            var other => throw new PhysicsConfigurationException($"the offsets of a read journal must be vector or sequence, not {other}"),
        });
}

/// <summary>The queries of Akka.Persistence.Query. A current query includes every event that was acknowledged before it started. No query fences a writer.</summary>
public sealed class ActorPhysicsReadJournal :
    IPersistenceIdsQuery, ICurrentPersistenceIdsQuery, IEventsByPersistenceIdQuery, ICurrentEventsByPersistenceIdQuery,
    IEventsByTagQuery, ICurrentEventsByTagQuery, IAllEventsQuery, ICurrentAllEventsQuery
{
    public const string Identifier = ActorPhysicsPersistence.ReadJournalId;

    private readonly PluginConnection _connection;
    private readonly PayloadCodec _codec;
    private readonly EventAdapters _adapters;
    private readonly ILoggingAdapter _log;
    private readonly bool _hasSequenceOffsets;

    internal ActorPhysicsReadJournal(ActorSystem system, string journalId, bool hasSequenceOffsets)
    {
        _hasSequenceOffsets = hasSequenceOffsets;
        _connection = ActorPhysicsPersistence.Get(system).Of(journalId);
        _log = system.Log;
        _codec = new PayloadCodec(system);
        _adapters = global::Akka.Persistence.Persistence.Instance.Apply(system).AdaptersFor(journalId);
    }

    /// <summary>Akka.Persistence.Query looks for a method of this name.</summary>
    public static Config DefaultConfiguration() => ActorPhysicsPersistence.DefaultConfiguration();

    public Source<string, NotUsed> PersistenceIds() => SourceOf((streams, cancellation) => streams.FollowNamesAsync(cancellation));

    public Source<string, NotUsed> CurrentPersistenceIds() => SourceOf((streams, cancellation) => streams.ListAsync(cancellation));

    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        ById(persistenceId, Math.Max(1, fromSequenceNr), toSequenceNr, isLive: true);

    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        ById(persistenceId, Math.Max(1, fromSequenceNr), toSequenceNr, isLive: false);

    public Source<EventEnvelope, NotUsed> EventsByTag(string tag, Offset? offset = null) => Feed(Required(tag), offset, isLive: true);

    public Source<EventEnvelope, NotUsed> CurrentEventsByTag(string tag, Offset? offset = null) => Feed(Required(tag), offset, isLive: false);

    public Source<EventEnvelope, NotUsed> AllEvents(Offset? offset = null) => Feed(null, offset, isLive: true);

    public Source<EventEnvelope, NotUsed> CurrentAllEvents(Offset? offset = null) => Feed(null, offset, isLive: false);

    /// <summary>The offset after all events that are stored now, for a query that wants only later ones.</summary>
    public async Task<VectorOffset> CurrentOffsetAsync(CancellationToken cancellation = default) =>
        new(await _connection.CallAsync(streams => streams.FeedEndAsync(cancellation)).ConfigureAwait(false));

    /// <summary>As <see cref="CurrentOffsetAsync"/>, for <c>offsets = sequence</c>.</summary>
    /// <exception cref="NotSupportedException">The space has several shards.</exception>
    public async Task<Sequence> CurrentSequenceAsync(CancellationToken cancellation = default) =>
        new(await _connection.CallAsync(streams => new NumberedFeed(streams.Feeds).FindEndAsync(cancellation)).ConfigureAwait(false));

    private static string Required(string tag) => string.IsNullOrEmpty(tag) ? throw new ArgumentException("A tag is not empty.", nameof(tag)) : tag;

    private static FeedOffset PositionOf(Offset? offset) => offset switch
    {
        null or NoOffset or Sequence { Value: 0 } => FeedOffset.Start,
        VectorOffset vector => FeedOffset.Parse(vector.Value),
        _ => throw new ArgumentException(
            $"This journal starts at NoOffset or after a {nameof(VectorOffset)}, not at {offset.GetType().Name} {offset}. For Sequence offsets, set {Identifier}.offsets = sequence.", nameof(offset)),
    };

    private static long NumberOf(Offset? offset) => offset switch
    {
        null or NoOffset => 0,
        Sequence sequence => sequence.Value,
        _ => throw new ArgumentException($"With offsets = sequence, this journal starts at NoOffset or after a Sequence, not at {offset.GetType().Name} {offset}.", nameof(offset)),
    };

    private Source<EventEnvelope, NotUsed> ById(string id, long from, long to, bool isLive) => from > to
        ? Source.Empty<EventEnvelope>()
        : SourceOf((streams, cancellation) =>
            (isLive ? streams.FollowAsync(id, from, to, skipDeleted: true, cancellation) : streams.ReadAsync(id, from, to, skipDeleted: true, cancellation))
            .SelectMany(stored => EnvelopesOf(stored, Offset.Sequence(stored.Sequence), Offset.Sequence(stored.Sequence))));

    private Source<EventEnvelope, NotUsed> Feed(string? tag, Offset? offset, bool isLive) =>
        _hasSequenceOffsets ? SequenceFeed(tag, NumberOf(offset), isLive) : VectorFeed(tag, PositionOf(offset), isLive);

    private Source<EventEnvelope, NotUsed> SequenceFeed(string? tag, long after, bool isLive) =>
        SourceOf((streams, cancellation) => new NumberedFeed(streams.Feeds).ReadAsync(tag, after, isLive, cancellation)
            .SelectMany(item => PayloadCodec.IsJournalEvent(item.Event) ? EnvelopesOf(item.Event, Offset.Sequence(item.Number - 1), Offset.Sequence(item.Number)) : []));

    private Source<EventEnvelope, NotUsed> VectorFeed(string? tag, FeedOffset after, bool isLive) =>
        SourceOf((streams, cancellation) => ReadFeedAsync(streams, tag, after, isLive, cancellation));

    private async IAsyncEnumerable<EventEnvelope> ReadFeedAsync(StreamClient streams, string? tag, FeedOffset after, bool isLive, [EnumeratorCancellation] CancellationToken cancellation)
    {
        // Retention never trims an actor's stream, so a cliff concerns only other streams of the space, which are skipped anyway.
        Action<StreamCliffException> ignore = _ => { };
        Action<ulong> warn = _ => _log.Warning(
            "The query from offset {0} may have read events that the journal no longer has, as after a restore. "
            + "It goes on with new events, unless the offset names a lost one.",
            after);
        IAsyncEnumerable<FeedEvent> feed = streams.EnumerateFeedAsync(tag, after, ignore, warn, isLive, cancellation);
        var previous = new VectorOffset(after);
        await foreach (FeedEvent item in feed.ConfigureAwait(false))
        {
            var offset = new VectorOffset(item.Offset);
            foreach (EventEnvelope envelope in PayloadCodec.IsJournalEvent(item.Event) ? EnvelopesOf(item.Event, previous, offset) : [])
            {
                yield return envelope;
            }

            previous = offset;
        }
    }

    // An adapter may turn one event into several. Only the last has the event's offset, so that resuming after another skips nothing.
    private IEnumerable<EventEnvelope> EnvelopesOf(StreamEvent stored, Offset before, Offset after)
    {
        IPersistentRepresentation persistent = _codec.Decode(stored);
        object[] events = [.. _adapters.Get(persistent.Payload.GetType()).FromJournal(persistent.Payload, persistent.Manifest).Events];
        return events.Select((each, index) => new EventEnvelope(index == events.Length - 1 ? after : before, stored.Stream, stored.Sequence, each, persistent.Timestamp, [.. stored.Tags]));
    }

    // The buffer reads ahead, so that a query completes after its last element without further demand.
    private Source<T, NotUsed> SourceOf<T>(Func<StreamClient, CancellationToken, IAsyncEnumerable<T>> read) =>
        Source.From(() => _connection.ReadAsync(read)).Buffer(1, OverflowStrategy.Backpressure);
}
