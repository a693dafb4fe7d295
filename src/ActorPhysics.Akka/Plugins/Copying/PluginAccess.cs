using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using ActorPhysics.Akka.Configuration;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>Events in order, each with a <see cref="Tagged"/> payload, and the highest sequence number of their persistence id.</summary>
internal sealed record EventPage(List<IPersistentRepresentation> Events, long Highest);

/// <summary>Reads and writes one side of a copy through the protocols that every plugin speaks.</summary>
internal sealed class PluginAccess
{
    private const int PageEvents = 256;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    private readonly ActorSystem _system;
    private readonly PersistencePlugins _plugins;
    private readonly IActorRef _journal;
    private readonly IActorRef? _snapshots;
    private readonly IReadJournal _queries;
    private readonly bool _isOurs;

    public PluginAccess(ActorSystem system, PersistencePlugins plugins, bool isTarget)
    {
        (_system, _plugins) = (system, plugins);
        PersistenceExtension persistence = global::Akka.Persistence.Persistence.Instance.Apply(system);
        _journal = persistence.JournalFor(plugins.Journal);
        _snapshots = plugins.SnapshotStore is null ? null : persistence.SnapshotStoreFor(plugins.SnapshotStore);
        Config journal = system.Settings.Config.GetConfig(plugins.Journal);
        _isOurs = Type.GetType(journal.GetString("class")) == typeof(StreamJournal);

        // The copy writes Tagged payloads, which only an adapter for System.Object sees.
        bool adaptsReads = journal.HasPath("event-adapters")
            && journal.GetConfig("event-adapters").AsEnumerable().Any(adapter => typeof(IReadEventAdapter).IsAssignableFrom(Type.GetType(adapter.Value.GetString())));
        if (adaptsReads || (isTarget && persistence.AdaptersFor(plugins.Journal).Get<Tagged>() is not IdentityEventAdapter))
        {
            throw new PhysicsConfigurationException($"The event adapters of {plugins.Journal} would change the copied events. Run the copy in an actor system without them.");
        }

        _queries = PersistenceQuery.Get(system).ReadJournalFor<IReadJournal>(plugins.ReadJournal);
        if (_queries is not (ICurrentPersistenceIdsQuery and ICurrentEventsByPersistenceIdQuery))
        {
            throw new PhysicsConfigurationException($"A copy needs CurrentPersistenceIds and CurrentEventsByPersistenceId, and {plugins.ReadJournal} lacks one of them.");
        }
    }

    public async Task<HashSet<string>> IdsAsync(CancellationToken cancellation)
    {
        HashSet<string> ids = [.. await CollectAsync(((ICurrentPersistenceIdsQuery)_queries).CurrentPersistenceIds(), cancellation).ConfigureAwait(false)];
        ids.UnionWith(await UnlistedIds.FindAsync(_system, _plugins.Journal, cancellation).ConfigureAwait(false));
        if (_plugins.SnapshotStore is { } store)
        {
            // The store answers once it has created its table.
            await LoadAsync(nameof(PersistenceCopy), 0, cancellation).ConfigureAwait(false);
            ids.UnionWith(await UnlistedIds.FindAsync(_system, store, cancellation).ConfigureAwait(false));
        }

        return ids;
    }

    /// <summary>Joins a replay, which has the adapters' manifests, with a query, which has the tags.</summary>
    public async Task<EventPage> ReadAsync(string id, long from, long to, int max, CancellationToken cancellation)
    {
        object Replay(IActorRef self) => _isOurs ? new ReadOnlyReplay(new ReplayMessages(from, to, max, id, self)) : new ReplayMessages(from, to, max, id, self);

        List<object> replies = await JournalExchange.RunAsync(_system, _journal, Replay, reply => reply is RecoverySuccess, Timeout, cancellation).ConfigureAwait(false);
        List<IPersistentRepresentation> events = [.. replies.OfType<ReplayedMessage>().Select(reply => reply.Persistent)];
        if (events.Count > 0)
        {
            var query = ((ICurrentEventsByPersistenceIdQuery)_queries).CurrentEventsByPersistenceId(id, events[0].SequenceNr, events[^1].SequenceNr);
            IImmutableList<EventEnvelope> envelopes = await CollectAsync(query, cancellation).ConfigureAwait(false);
            events = envelopes.Select(each => each.SequenceNr).SequenceEqual(events.Select(each => each.SequenceNr))
                ? [.. events.Zip(envelopes, (each, envelope) => each.Payload is Tagged ? each : each.WithPayload(new Tagged(each.Payload, envelope.Tags)))]
                : throw new InvalidDataException($"{_plugins.Journal} and {_plugins.ReadJournal} disagree about the events from {from} on");
        }

        return new EventPage(events, ((RecoverySuccess)replies[^1]).HighestSequenceNr);
    }

    public async IAsyncEnumerable<List<IPersistentRepresentation>> PagesAsync(string id, long from, long to, [EnumeratorCancellation] CancellationToken cancellation)
    {
        while (from <= to && await ReadAsync(id, from, to, PageEvents, cancellation).ConfigureAwait(false) is { Events: [.., var last] events })
        {
            yield return events;
            from = last.SequenceNr + 1;
        }
    }

    /// <summary>Writes the events atomically, so that a rejection leaves no hole for the next run to skip.</summary>
    public async Task WriteAsync(List<IPersistentRepresentation> events, CancellationToken cancellation)
    {
        try
        {
            await JournalExchange.RunAsync(
                _system, _journal, self => new WriteMessages([new AtomicWrite(events.ToImmutableList())], self, actorInstanceId: 1),
                reply => reply is WriteMessageSuccess stored && stored.Persistent.SequenceNr == events[^1].SequenceNr, Timeout, cancellation).ConfigureAwait(false);
        }
        catch (NotSupportedException) when (events.Count > 1)
        {
            // The write is too large for this journal, or the journal has no atomic writes.
            await WriteAsync(events[..(events.Count / 2)], cancellation).ConfigureAwait(false);
            await WriteAsync(events[(events.Count / 2)..], cancellation).ConfigureAwait(false);
        }
    }

    public Task DeleteEventsAsync(string id, long through, CancellationToken cancellation) =>
        JournalExchange.RunAsync(_system, _journal, self => new DeleteMessagesTo(id, through, self), reply => reply is DeleteMessagesSuccess, Timeout, cancellation);

    /// <summary>All snapshots of a persistence id, newest first.</summary>
    public async IAsyncEnumerable<SelectedSnapshot> SnapshotsAsync(string id, [EnumeratorCancellation] CancellationToken cancellation)
    {
        long max = long.MaxValue;
        while (_snapshots is not null && max >= 0 && await LoadAsync(id, max, cancellation).ConfigureAwait(false) is { } snapshot && snapshot.Metadata.SequenceNr <= max)
        {
            yield return snapshot;
            max = snapshot.Metadata.SequenceNr - 1;
        }
    }

    public Task SaveAsync(SelectedSnapshot snapshot, CancellationToken cancellation) => AskStoreAsync(new SaveSnapshot(snapshot.Metadata, snapshot.Snapshot), cancellation);

    public Task DeleteSnapshotAsync(string id, long sequenceNr, CancellationToken cancellation) =>
        AskStoreAsync(new DeleteSnapshot(new SnapshotMetadata(id, sequenceNr, DateTime.MinValue)), cancellation);

    private async Task<SelectedSnapshot?> LoadAsync(string id, long max, CancellationToken cancellation) =>
        ((LoadSnapshotResult)await AskStoreAsync(new LoadSnapshot(id, new SnapshotSelectionCriteria(max), max), cancellation).ConfigureAwait(false)).Snapshot;

    private async Task<object> AskStoreAsync(object request, CancellationToken cancellation) => await _snapshots!.Ask<object>(request, Timeout, cancellation).ConfigureAwait(false) switch
    {
        LoadSnapshotFailed failed => throw failed.Cause,
        SaveSnapshotFailure failed => throw failed.Cause,
        DeleteSnapshotFailure failed => throw failed.Cause,
        var reply => reply,
    };

    private Task<IImmutableList<T>> CollectAsync<T, TMat>(Source<T, TMat> query, CancellationToken cancellation) =>
        query.RunWith(Sink.Seq<T>(), _system.Materializer()).WaitAsync(cancellation);
}
