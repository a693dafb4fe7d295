using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Protos;
using ActorPhysics.Client.Streams;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Sql.Journal;
using Akka.Persistence.Sql.Snapshot;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>Reads and writes one side of a copy as stored bytes: in our streams, in the tables of Akka.Persistence.Sql, or through the protocols that every plugin speaks.</summary>
internal sealed class PluginAccess
{
    private const int PageEvents = 256;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    private readonly ActorSystem _system;
    private readonly PersistencePlugins _plugins;
    private readonly IActorRef _journal;
    private readonly IActorRef? _snapshots;
    private readonly IReadJournal _queries;
    private readonly CopyCodec _codec;
    private readonly Type? _journalClass;
    private readonly Type? _storeClass;
    private readonly SqlJournalTables? _sqlEvents;
    private readonly SqlSnapshotTable? _sqlSnapshots;
    private readonly PluginConnection? _ourEvents;
    private readonly PluginConnection? _ourSnapshots;
    private volatile bool _hasStoreStarted;

    public PluginAccess(ActorSystem system, PersistencePlugins plugins, CopyCodec codec, bool isTarget)
    {
        (_system, _plugins, _codec) = (system, plugins, codec);
        PersistenceExtension persistence = global::Akka.Persistence.Persistence.Instance.Apply(system);
        _journal = persistence.JournalFor(plugins.Journal);
        _snapshots = plugins.SnapshotStore is null ? null : persistence.SnapshotStoreFor(plugins.SnapshotStore);
        Config journal = system.Settings.Config.GetConfig(plugins.Journal);
        _journalClass = Type.GetType(journal.GetString("class"));
        _sqlEvents = typeof(SqlWriteJournal).IsAssignableFrom(_journalClass) ? new SqlJournalTables(system, journal) : null;
        _ourEvents = _journalClass == typeof(StreamJournal) ? ActorPhysicsPersistence.Get(system).Of(plugins.Journal) : null;
        if (plugins.SnapshotStore is not null)
        {
            Config store = system.Settings.Config.GetConfig(plugins.SnapshotStore);
            _storeClass = Type.GetType(store.GetString("class"));
            _sqlSnapshots = typeof(SqlSnapshotStore).IsAssignableFrom(_storeClass) ? new SqlSnapshotTable(system, store) : null;
            _ourSnapshots = _storeClass == typeof(StreamSnapshotStore) ? StreamSnapshotStore.ConnectionOf(system, store) : null;
        }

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

    /// <summary>Of our plugins and Akka.Persistence.Sql, also the ids that no query lists, because their events are all deleted or they have only snapshots.</summary>
    public async Task<HashSet<string>> IdsAsync(CancellationToken cancellation)
    {
        HashSet<string> ids = [.. await CollectAsync(((ICurrentPersistenceIdsQuery)_queries).CurrentPersistenceIds(), cancellation).ConfigureAwait(false)];
        if (_sqlEvents is not null)
        {
            ids.UnionWith(await Task.Run(_sqlEvents.IdsWithDeletions, cancellation).ConfigureAwait(false));
        }

        if (_sqlSnapshots is not null)
        {
            await StoreStartedAsync(cancellation).ConfigureAwait(false);
            ids.UnionWith(await Task.Run(_sqlSnapshots.Ids, cancellation).ConfigureAwait(false));
        }

        if (_ourSnapshots is not null)
        {
            ids.UnionWith(await _ourSnapshots.CallAsync(streams => SnapshotBlobs.EventlessIdsAsync(streams, cancellation)).ConfigureAwait(false));
        }

        return ids;
    }

    /// <summary>Reads up to so many events, and at least one if the range has any. It fences nobody.</summary>
    public async Task<EventPage> ReadAsync(string id, long from, long to, int max, CancellationToken cancellation)
    {
        if (_ourEvents is not null)
        {
            StreamPage page = await _ourEvents.CallAsync(streams => streams.ReadPageAsync(id, from, to, max, skipDeleted: true, cancellation)).ConfigureAwait(false);
            return new EventPage([.. page.Events.Select(Parse)], page.Info.LastSequence);
        }

        if (_sqlEvents is not null)
        {
            long highest = (await ReplayAsync(id, from: 1, to: 0, max: 0, cancellation).ConfigureAwait(false)).Highest;
            to = Math.Min(to, highest);
            List<CopiedEvent> rows = from > to ? [] : await Task.Run(() => _sqlEvents.Read(id, from, to, max), cancellation).ConfigureAwait(false);

            // That events are deleted is believed only of the plugin itself.
            return new EventPage(rows.Count > 0 || from > to ? rows : (await ReplayAsync(id, from, to, max, cancellation).ConfigureAwait(false)).Events, highest);
        }

        return await ReplayAsync(id, from, to, max, cancellation).ConfigureAwait(false);

        static CopiedEvent Parse(StreamEvent stored)
        {
            JournalEvent message = PayloadCodec.Parse(stored);
            return new CopiedEvent(stored.Sequence, message.Payload, stored.Tags, message.AdapterManifest, message.TimestampTicks, message.Writer);
        }
    }

    public async IAsyncEnumerable<List<CopiedEvent>> PagesAsync(
        string id, long from, long to, [EnumeratorCancellation] CancellationToken cancellation)
    {
        while (from <= to && await ReadAsync(id, from, to, PageEvents, cancellation).ConfigureAwait(false) is { Events: [.., var last] events })
        {
            yield return events;
            from = last.SequenceNr + 1;
        }
    }

    /// <summary>Writes the events atomically, so that a rejection leaves no hole for the next run to skip.</summary>
    public Task WriteAsync(string id, List<CopiedEvent> events, CancellationToken cancellation)
    {
        return _sqlEvents?.WriteAsync(id, events, cancellation) ?? WriteAsync(events.ConvertAll(ToPersistent), cancellation);

        IPersistentRepresentation ToPersistent(CopiedEvent each) => new Persistent(
            new Tagged(_ourEvents is null ? _codec.ObjectFor(each.Payload, _journalClass, $"event {each.SequenceNr}") : each.Payload, each.Tags),
            each.SequenceNr, id, each.Manifest, isDeleted: false, ActorRefs.NoSender, each.Writer, each.Timestamp);
    }

    public Task DeleteEventsAsync(string id, long through, CancellationToken cancellation) =>
        JournalExchange.RunAsync(_system, _journal, self => new DeleteMessagesTo(id, through, self), reply => reply is DeleteMessagesSuccess, Timeout, cancellation);

    /// <summary>All snapshots of a persistence id, newest first.</summary>
    public async IAsyncEnumerable<StoredSnapshot> SnapshotsAsync(string id, [EnumeratorCancellation] CancellationToken cancellation)
    {
        long max = long.MaxValue;
        while (_snapshots is not null && max >= 0 && await LoadAsync(id, max, cancellation).ConfigureAwait(false) is { } snapshot && snapshot.Metadata.SequenceNr <= max)
        {
            yield return snapshot;
            max = snapshot.Metadata.SequenceNr - 1;
        }
    }

    public Task SaveAsync(StoredSnapshot snapshot, CancellationToken cancellation) => _sqlSnapshots?.SaveAsync(snapshot, cancellation) ?? AskStoreAsync(
        new SaveSnapshot(snapshot.Metadata, _ourSnapshots is null ? _codec.ObjectFor(snapshot.Payload, _storeClass, $"snapshot {snapshot.Metadata.SequenceNr}") : snapshot.Payload),
        cancellation);

    public Task DeleteSnapshotAsync(string id, long sequenceNr, CancellationToken cancellation) =>
        AskStoreAsync(new DeleteSnapshot(new SnapshotMetadata(id, sequenceNr, DateTime.MinValue)), cancellation);

    /// <summary>Joins a replay, which has the adapters' manifests, with a query, which has the tags.</summary>
    private async Task<EventPage> ReplayAsync(string id, long from, long to, int max, CancellationToken cancellation)
    {
        _codec.Tap.Attach();
        List<object> replies = await JournalExchange.RunAsync(
            _system, _journal, self => new ReplayMessages(from, to, max, id, self), reply => reply is RecoverySuccess, Timeout, cancellation).ConfigureAwait(false);
        long highest = ((RecoverySuccess)replies[^1]).HighestSequenceNr;
        List<IPersistentRepresentation> events = [.. replies.OfType<ReplayedMessage>().Select(reply => reply.Persistent)];
        if (events.Count == 0)
        {
            return new EventPage([], highest);
        }

        (long first, long last) = (events[0].SequenceNr, events[^1].SequenceNr);
        IImmutableList<EventEnvelope> envelopes =
            await CollectAsync(((ICurrentEventsByPersistenceIdQuery)_queries).CurrentEventsByPersistenceId(id, first, last), cancellation).ConfigureAwait(false);
        return envelopes.Select(each => each.SequenceNr).SequenceEqual(events.Select(each => each.SequenceNr))
            ? new EventPage([.. events.Zip(envelopes, Join)], highest)
            : throw new InvalidDataException($"{_plugins.Journal} and {_plugins.ReadJournal} disagree about the events from {from} on");

        CopiedEvent Join(IPersistentRepresentation replayed, EventEnvelope envelope)
        {
            var tagged = replayed.Payload as Tagged?;
            IEnumerable<string> tags = tagged?.Tags.AsEnumerable() ?? envelope.Tags;
            SerializedObject payload = _codec.StoredFormOf(tagged?.Payload ?? replayed.Payload, _journalClass, $"event {replayed.SequenceNr}");
            return new CopiedEvent(replayed.SequenceNr, payload, [.. tags], replayed.Manifest ?? "",
                replayed.Timestamp > 0 ? replayed.Timestamp : envelope.Timestamp, replayed.WriterGuid ?? "");
        }
    }

    private async Task WriteAsync(List<IPersistentRepresentation> events, CancellationToken cancellation)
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

    private async Task<StoredSnapshot?> LoadAsync(string id, long max, CancellationToken cancellation)
    {
        var criteria = new SnapshotSelectionCriteria(max);
        if (_ourSnapshots is not null)
        {
            return await _ourSnapshots.CallAsync(streams => new SnapshotBlobs(streams, id, cancellation).LoadAsync(criteria)).ConfigureAwait(false) is { } found
                ? new StoredSnapshot(found.Metadata, found.Snapshot)
                : null;
        }

        if (_sqlSnapshots is not null)
        {
            await StoreStartedAsync(cancellation).ConfigureAwait(false);
            return await Task.Run(() => _sqlSnapshots.Load(id, max), cancellation).ConfigureAwait(false);
        }

        _codec.Tap.Attach();
        return await AskStoreAsync(new LoadSnapshot(id, criteria, max), cancellation).ConfigureAwait(false) is LoadSnapshotResult { Snapshot: { } selected }
            ? new StoredSnapshot(selected.Metadata, _codec.StoredFormOf(selected.Snapshot, _storeClass, $"snapshot {selected.Metadata.SequenceNr}"))
            : null;
    }

    // The store answers once it has created its table.
    private async Task StoreStartedAsync(CancellationToken cancellation)
    {
        if (!_hasStoreStarted)
        {
            await AskStoreAsync(new LoadSnapshot(nameof(PersistenceCopy), new SnapshotSelectionCriteria(0), 0), cancellation).ConfigureAwait(false);
            _hasStoreStarted = true;
        }
    }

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
