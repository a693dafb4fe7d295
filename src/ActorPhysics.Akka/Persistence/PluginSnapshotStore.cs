using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;
using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Akka.Persistence;

/// <summary>The snapshot store did not do what it was asked for.</summary>
public sealed class SnapshotPluginException(string message, Exception? cause = null) : Exception(message, cause);

/// <summary>
/// State snapshots in Akka.Persistence's snapshot store, in parts, so that none has to fit into memory or a row. A later incarnation of a replica numbers its
/// catalogues above those of any former one, which therefore cannot put its own in their place. Blocks, as its port says; used on the worker's thread.
/// </summary>
/// <param name="plugin">The snapshot store's actor.</param>
/// <param name="owner">The beginning of all persistence ids.</param>
/// <param name="incarnation">The replica's, below 2^31.</param>
/// <param name="partBytes">The size of a part.</param>
internal sealed class PluginSnapshotStore(IActorRef plugin, string owner, ulong incarnation, int partBytes) : ISnapshotStore
{
    private const int MaxHeaderBytes = 1024 * 1024;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly Dictionary<JournalStreamId, Shelf> _shelves = [];
    private readonly Dictionary<SnapshotName, PluginSnapshotWriter> _writers = [];
    private readonly Dictionary<(JournalStreamId, ulong), int> _readers = [];
    private readonly HashSet<(JournalStreamId, ulong)> _doomed = [];

    // What this process wrote, or read through to delete others: once is enough.
    private readonly HashSet<(JournalStreamId, ulong)> _verified = [];

    /// <summary>The newest catalogue of a replica and its number.</summary>
    private sealed class Shelf(SnapshotCatalogue catalogue, long number)
    {
        public SnapshotCatalogue Catalogue { get; set; } = catalogue;
        public long Number { get; set; } = number;
    }

    public int PartBytes { get; } = partBytes;

    /// <summary>Asks the plugin for a replica's newest catalogue, of whatever incarnation.</summary>
    public static LoadSnapshot LoadNewestCatalogue(string owner, JournalStreamId stream) => new(CatalogueOf(owner, stream), SnapshotSelectionCriteria.Latest, long.MaxValue);

    /// <summary>The incarnation that wrote a catalogue; 0 for none.</summary>
    public static ulong IncarnationOf(SelectedSnapshot? catalogue) => (ulong)(catalogue?.Metadata.SequenceNr ?? 0) >> 32;

    public ISnapshotWriter Create(SnapshotName name, ReadOnlyMemory<byte> header)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(header.Length, MaxHeaderBytes, nameof(header));
        lock (_gate)
        {
            JournalStreamId stream = StreamOf(name);
            Shelf shelf = ShelfOf(stream);
            ulong edition = (ulong)(shelf.Number + 1);
            SnapshotEntry[] former = [.. shelf.Catalogue.Snapshots.Where(entry => entry.Position == name.Position && !entry.IsComplete)];
            var entry = new SnapshotEntry(name.Position, edition, IsComplete: false, header.ToArray(), 0, PartBytes, default);
            Save(stream, shelf, [.. shelf.Catalogue.Snapshots.Except(former), entry]);
            DeleteParts(stream, former);
            return _writers[name] = new PluginSnapshotWriter(this, name, entry);
        }
    }

    public ISnapshotWriter Resume(SnapshotName name, ReadOnlyMemory<byte> header)
    {
        lock (_gate)
        {
            if (_writers.TryGetValue(name, out PluginSnapshotWriter? writer) && writer.Entry.Header.Span.SequenceEqual(header.Span))
            {
                return writer;
            }
        }

        // What a former process had received cannot be told from what it had not.
        return Create(name, header);
    }

    public SnapshotOpening Open(SnapshotName name)
    {
        lock (_gate)
        {
            JournalStreamId stream = StreamOf(name);
            if (ShelfOf(stream).Catalogue.Snapshots.FirstOrDefault(entry => entry.Position == name.Position && entry.IsComplete) is not { } entry)
            {
                return new SnapshotOpening(null, [new SnapshotNotice(name, "There is no such snapshot.")]);
            }

            var reader = new PluginSnapshotReader(this, name, entry);
            if (reader.Verify() is { } damage)
            {
                _verified.Remove((stream, entry.Edition));
                return new SnapshotOpening(null, [new SnapshotNotice(name, damage)]);
            }

            _readers[(stream, entry.Edition)] = _readers.GetValueOrDefault((stream, entry.Edition)) + 1;
            return new SnapshotOpening(reader, []);
        }
    }

    public IReadOnlyList<SnapshotName> List(GroupId group, ReplicaId replica) => Names(new JournalStreamId(group, replica), areComplete: true);

    public IReadOnlyList<SnapshotName> ListUnfinished(GroupId group, ReplicaId replica) => Names(new JournalStreamId(group, replica), areComplete: false);

    public void Delete(SnapshotName name)
    {
        lock (_gate)
        {
            _writers.Remove(name);
            Remove(StreamOf(name), entry => entry.Position == name.Position);
        }
    }

    public IReadOnlyList<SnapshotName> KeepNewest(GroupId group, ReplicaId replica, int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        lock (_gate)
        {
            var stream = new JournalStreamId(group, replica);
            SnapshotName[] sound = [.. Names(stream, areComplete: true).Where(Verifies).Take(count)];
            if (sound.Length == 0)
            {
                return [];
            }

            SnapshotName oldestKept = sound[^1];
            SnapshotEntry[] gone = Remove(stream, entry => entry.IsComplete
                ? SnapshotOrder.Compare(NameOf(stream, entry), oldestKept) < 0
                : SnapshotOrder.Compare(NameOf(stream, entry), sound[0]) < 0);
            return [.. gone.Select(entry => NameOf(stream, entry)).Distinct()];
        }
    }

    /// <summary>Saves a part; numbers begin with 1.</summary>
    internal void SavePart(SnapshotName name, ulong edition, int number, byte[] content) => Save(PartsOf(StreamOf(name), edition), number, new SnapshotPart(content));

    /// <summary>A part, or null when it is not there.</summary>
    internal ReadOnlyMemory<byte>? LoadPart(SnapshotName name, ulong edition, int number) =>
        Load(PartsOf(StreamOf(name), edition), number) is { Snapshot: SnapshotPart part } found && found.Metadata.SequenceNr == number ? part.Content : null;

    /// <summary>The snapshot exists from now on, and the one that was in its place does not.</summary>
    internal void Complete(SnapshotName name, SnapshotEntry complete)
    {
        lock (_gate)
        {
            JournalStreamId stream = StreamOf(name);
            Shelf shelf = ShelfOf(stream);
            SnapshotEntry[] former = [.. shelf.Catalogue.Snapshots.Where(entry => entry.Position == name.Position && entry.Edition != complete.Edition)];
            Save(stream, shelf, [.. shelf.Catalogue.Snapshots.Where(entry => entry.Position != name.Position), complete]);
            _writers.Remove(name);
            _verified.Add((stream, complete.Edition));
            DeleteParts(stream, former);
        }
    }

    /// <summary>What was sound is so no more.</summary>
    internal void Distrust(SnapshotName name, ulong edition)
    {
        lock (_gate)
        {
            _verified.Remove((StreamOf(name), edition));
        }
    }

    internal void Closed(SnapshotName name, ulong edition)
    {
        lock (_gate)
        {
            (JournalStreamId, ulong) key = (StreamOf(name), edition);
            if (--_readers[key] == 0)
            {
                _readers.Remove(key);
                if (_doomed.Remove(key))
                {
                    DeleteAll(PartsOf(key.Item1, edition));
                }
            }
        }
    }

    private bool Verifies(SnapshotName name)
    {
        JournalStreamId stream = StreamOf(name);
        ulong edition = ShelfOf(stream).Catalogue.Snapshots.First(entry => entry.Position == name.Position && entry.IsComplete).Edition;
        if (_verified.Contains((stream, edition)))
        {
            return true;
        }

        using ISnapshotReader? reader = Open(name).Reader;
        return reader is not null && _verified.Add((stream, edition));
    }

    private SnapshotName[] Names(JournalStreamId stream, bool areComplete)
    {
        lock (_gate)
        {
            SnapshotName[] names = [.. ShelfOf(stream).Catalogue.Snapshots.Where(entry => entry.IsComplete == areComplete).Select(entry => NameOf(stream, entry))];
            Array.Sort(names, (a, b) => SnapshotOrder.Compare(b, a));
            return names;
        }
    }

    private SnapshotEntry[] Remove(JournalStreamId stream, Func<SnapshotEntry, bool> isGone)
    {
        Shelf shelf = ShelfOf(stream);
        SnapshotEntry[] gone = [.. shelf.Catalogue.Snapshots.Where(isGone)];
        if (gone.Length > 0)
        {
            Save(stream, shelf, [.. shelf.Catalogue.Snapshots.Except(gone)]);
            DeleteParts(stream, gone);
        }

        return gone;
    }

    private void DeleteParts(JournalStreamId stream, SnapshotEntry[] entries)
    {
        foreach (SnapshotEntry entry in entries)
        {
            _verified.Remove((stream, entry.Edition));
            if (_readers.ContainsKey((stream, entry.Edition)))
            {
                // Somebody reads it still; the parts go when he is done.
                _doomed.Add((stream, entry.Edition));
            }
            else
            {
                DeleteAll(PartsOf(stream, entry.Edition));
            }
        }
    }

    private Shelf ShelfOf(JournalStreamId stream)
    {
        if (!_shelves.TryGetValue(stream, out Shelf? shelf))
        {
            long first = checked((long)incarnation << 32);
            SelectedSnapshot? newest = Load(CatalogueOf(stream), first + uint.MaxValue);
            shelf = new Shelf(newest?.Snapshot as SnapshotCatalogue ?? SnapshotCatalogue.Empty, Math.Max(first, newest?.Metadata.SequenceNr ?? 0));
            _shelves.Add(stream, shelf);
        }

        return shelf;
    }

    private void Save(JournalStreamId stream, Shelf shelf, SnapshotEntry[] entries)
    {
        var catalogue = new SnapshotCatalogue([.. entries]);
        Save(CatalogueOf(stream), shelf.Number + 1, catalogue);
        shelf.Catalogue = catalogue;
        shelf.Number++;
        Ask<DeleteSnapshotsSuccess>(new DeleteSnapshots(CatalogueOf(stream), new SnapshotSelectionCriteria(shelf.Number - 1)));
    }

    private void Save(string persistenceId, long number, IPhysicsMessage content) =>
        Ask<SaveSnapshotSuccess>(new SaveSnapshot(new SnapshotMetadata(persistenceId, number, TimeProvider.System.GetUtcNow().UtcDateTime), content));

    private SelectedSnapshot? Load(string persistenceId, long atMost) =>
        Ask<LoadSnapshotResult>(new LoadSnapshot(persistenceId, new SnapshotSelectionCriteria(atMost), long.MaxValue)).Snapshot;

    private void DeleteAll(string persistenceId) => Ask<DeleteSnapshotsSuccess>(new DeleteSnapshots(persistenceId, SnapshotSelectionCriteria.Latest));

    private TAnswer Ask<TAnswer>(object question)
    {
        object answer;
        try
        {
            answer = plugin.Ask<object>(question, Patience).GetAwaiter().GetResult();
        }
        catch (AskTimeoutException silence)
        {
            // Any other exception would end the recovering replica for good.
            throw new SnapshotPluginException("The snapshot store does not answer", silence);
        }

        return answer switch
        {
            TAnswer expected => expected,
            SaveSnapshotFailure failure => throw new SnapshotPluginException($"A snapshot could not be saved: {failure.Cause.Message}", failure.Cause),
            LoadSnapshotFailed failure => throw new SnapshotPluginException($"A snapshot could not be loaded: {failure.Cause.Message}", failure.Cause),
            DeleteSnapshotsFailure failure => throw new SnapshotPluginException($"Snapshots could not be deleted: {failure.Cause.Message}", failure.Cause),
            _ => throw new SnapshotPluginException($"The snapshot store answered {question.GetType().Name} with {answer}"),
        };
    }

    private static string CatalogueOf(string owner, JournalStreamId stream) => $"{owner}/{stream}/snapshots";

    private string CatalogueOf(JournalStreamId stream) => CatalogueOf(owner, stream);

    private string PartsOf(JournalStreamId stream, ulong edition) => $"{CatalogueOf(stream)}/{edition}";

    private static JournalStreamId StreamOf(SnapshotName name) => new(name.Group, name.Replica);

    private static SnapshotName NameOf(JournalStreamId stream, SnapshotEntry entry) => new(stream.Group, stream.Replica, entry.Position);
}
