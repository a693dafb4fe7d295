using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Protos;
using ActorPhysics.Client.Streams;
using ActorPhysics.Wire.Machines;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Snapshot;

namespace ActorPhysics.Akka.Plugins;

/// <summary>The snapshot-store plugin. A snapshot lives in the shard of its persistence id's events, and is fenced with them.</summary>
internal sealed class StreamSnapshotStore : SnapshotStore
{
    // The base class answers SnapshotSelectionCriteria.None by itself, but such a recovery must fence too.
    private static readonly SnapshotSelectionCriteria NoSnapshot = new(maxSequenceNr: -1);

    private readonly PluginConnection _connection;
    private readonly PayloadCodec _codec;
    private readonly int _partBytes;
    private readonly KeyedQueue _queue = new();
    private readonly RecoveryStarts _recoveries = new(Context.System.Settings);
    private bool _isHandlingFailedSave;

    // The first step of the recovery whose request is being handled.
    private Func<Task>? _startRecovery;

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

    protected override Task<SelectedSnapshot?> LoadAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        Func<Task>? startRecovery = _startRecovery;
        return _queue.RunAsync(persistenceId, async () =>
        {
            // With the fence before the read, a snapshot of an earlier incarnation is either seen or refused.
            if (startRecovery is not null)
            {
                await startRecovery().ConfigureAwait(false);
            }

            return criteria.MaxSequenceNr >= 0
                && await _connection.CallAsync(streams => BlobsOf(streams, persistenceId, claim: null, cancellationToken).LoadAsync(criteria)).ConfigureAwait(false) is { } found
                ? new SelectedSnapshot(found.Metadata, _codec.Deserialize(found.Snapshot))
                : null;
        });
    }

    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        SerializedObject serialized = _codec.Serialize(snapshot);
        return ChangeAsync(metadata.PersistenceId, blobs => blobs.SaveAsync(metadata, serialized, _partBytes), cancellationToken);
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
        ChangeAsync(persistenceId, blobs => blobs.DeleteAsync(criteria), cancellationToken);

    protected override bool AroundReceive(Receive receive, object message)
    {
        _isHandlingFailedSave = message is SaveSnapshotFailure;
        _startRecovery = null;
        if (message is LoadSnapshot load && _recoveries.Find(Sender) is { } actor)
        {
            _startRecovery = _recoveries.IsReadOnly(actor) ? AddReader(load.PersistenceId) : AddWriter(load.PersistenceId);
            message = load.Criteria.Equals(SnapshotSelectionCriteria.None) ? new LoadSnapshot(load.PersistenceId, NoSnapshot, load.ToSequenceNr) : load;
        }

        return base.AroundReceive(receive, message);
    }

    protected override bool ReceivePluginInternal(object message)
    {
        if (message is Terminated terminated)
        {
            _connection.Claims.StopSharing(terminated.ActorRef);
        }

        return message is Terminated;
    }

    private Func<Task> AddReader(string persistenceId)
    {
        var recovery = new ReadOnlyRecovery(persistenceId);
        _connection.Readers.AddOrUpdate(Sender, recovery);
        return () => recovery.DescribeAsync(_connection, CancellationToken.None);
    }

    private Func<Task> AddWriter(string persistenceId)
    {
        _connection.Readers.Remove(Sender);
        WriterClaim claim = _connection.Claims.Add(Context.Watch(Sender), persistenceId);
        return () => _connection.FenceAsync(claim);
    }

    private SnapshotBlobs BlobsOf(StreamClient streams, string persistenceId, WriterClaim? claim, CancellationToken cancellation) =>
        new(streams, persistenceId, cancellation) { Writer = claim?.Writer, Turns = _connection.SnapshotParts };

    private async Task ChangeAsync<T>(string persistenceId, Func<SnapshotBlobs, Task<T>> change, CancellationToken cancellation)
    {
        if (_connection.Readers.TryGetValue(Sender, out _))
        {
            throw ReadOnlyRecovery.Refusal(persistenceId);
        }

        WriterClaim? claim = _connection.Claims.Find(Sender, persistenceId);
        try
        {
            await _queue.RunAsync(persistenceId, () => _connection.CallAsync(streams => change(BlobsOf(streams, persistenceId, claim, cancellation))))
                .ConfigureAwait(false);
        }
        catch (StreamFencedException refusal)
        {
            throw new WriterSupersededException(persistenceId, refusal);
        }
    }
}
