using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Protos;
using ActorPhysics.Wire.Machines;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Snapshot;

namespace ActorPhysics.Akka.Plugins;

/// <summary>The snapshot-store plugin. A snapshot lives in the shard of its persistence id's events.</summary>
internal sealed class StreamSnapshotStore : SnapshotStore
{
    private readonly PluginConnection _connection;
    private readonly PayloadCodec _codec;
    private readonly int _partBytes;
    private readonly KeyedQueue _queue = new();
    private bool _isHandlingFailedSave;

    public StreamSnapshotStore(Config config)
    {
        config = config.WithFallback(ActorPhysicsPersistence.DefaultConfiguration().GetConfig(ActorPhysicsPersistence.SnapshotStoreId));
        _connection = ConnectionOf(Context.System, config);
        _codec = new PayloadCodec(Context.System, config.GetString("serializer"));
        _partBytes = config.GetByteSize("part-bytes") is >= 1024 and <= StreamLimits.MaxBlobBytes / 2 and long bytes
            ? (int)bytes
            : throw new PhysicsConfigurationException($"{Self.Path.Name}.part-bytes must be from 1 KiB to {StreamLimits.MaxBlobBytes / 2048} KiB");
    }

    public static PluginConnection ConnectionOf(ActorSystem system, Config config) =>
        ActorPhysicsPersistence.Get(system).Of(config.GetString("journal-plugin", ActorPhysicsPersistence.JournalId));

    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) => _connection.CheckHealthAsync(cancellationToken);

    protected override async Task<SelectedSnapshot?> LoadAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        IActorRef asker = Sender;
        SelectedSnapshot? selected = await InOrderAsync(persistenceId, blobs => blobs.LoadAsync(criteria), cancellationToken).ConfigureAwait(false) is { } found
            ? new SelectedSnapshot(found.Metadata, _codec.Deserialize(found.Snapshot))
            : null;
        _connection.Loads.Note(asker, criteria, selected?.Metadata.SequenceNr ?? 0);
        return selected;
    }

    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        SerializedObject serialized = _codec.Serialize(snapshot);
        return InOrderAsync(metadata.PersistenceId, blobs => blobs.SaveAsync(metadata, serialized, _partBytes), cancellationToken);
    }

    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken)
    {
        // The base class cleans up after a failed save. Our saves are atomic, and the deletion would take an acknowledged snapshot with the same number.
        if (_isHandlingFailedSave)
        {
            return Task.CompletedTask;
        }

        DateTime latest = metadata.Timestamp == DateTime.MinValue ? DateTime.MaxValue : metadata.Timestamp;
        return DeleteAsync(metadata.PersistenceId, new SnapshotSelectionCriteria(metadata.SequenceNr, latest, metadata.SequenceNr), cancellationToken);
    }

    protected override Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        InOrderAsync(persistenceId, blobs => blobs.DeleteAsync(criteria), cancellationToken);

    protected override bool AroundReceive(Receive receive, object message)
    {
        _isHandlingFailedSave = message is SaveSnapshotFailure;
        return base.AroundReceive(receive, message);
    }

    private Task<T> InOrderAsync<T>(string persistenceId, Func<SnapshotBlobs, Task<T>> call, CancellationToken cancellation) =>
        _queue.RunAsync(persistenceId, () => _connection.CallAsync(streams => call(new SnapshotBlobs(streams, persistenceId, cancellation))));
}
