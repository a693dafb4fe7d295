using Akka.Persistence;
using Akka.Persistence.Snapshot;

namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>Keeps a node's snapshots in its actor system. A node refuses Akka's own memory store, which would lose an application's data.</summary>
internal sealed class MemorySnapshotPlugin : SnapshotStore
{
    // Only the actor uses it, since no method awaits anything.
    private readonly List<(SnapshotMetadata Metadata, StoredMessage Content)> _snapshots = [];

    protected override Task<SelectedSnapshot?> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        Task.FromResult(_snapshots
            .Where(snapshot => Matches(snapshot.Metadata, persistenceId, criteria))
            .OrderBy(snapshot => snapshot.Metadata.SequenceNr)
            .Select(snapshot => new SelectedSnapshot(snapshot.Metadata, snapshot.Content.Read()))
            .LastOrDefault());

    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        Remove(metadata);
        _snapshots.Add((metadata, new StoredMessage(snapshot)));
        return Task.CompletedTask;
    }

    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken)
    {
        Remove(metadata);
        return Task.CompletedTask;
    }

    protected override Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        _snapshots.RemoveAll(snapshot => Matches(snapshot.Metadata, persistenceId, criteria));
        return Task.CompletedTask;
    }

    private static bool Matches(SnapshotMetadata metadata, string persistenceId, SnapshotSelectionCriteria criteria) =>
        metadata.PersistenceId == persistenceId && metadata.SequenceNr >= criteria.MinSequenceNr && metadata.SequenceNr <= criteria.MaxSequenceNr;

    private void Remove(SnapshotMetadata metadata) =>
        _snapshots.RemoveAll(known => known.Metadata.PersistenceId == metadata.PersistenceId && known.Metadata.SequenceNr == metadata.SequenceNr);
}
