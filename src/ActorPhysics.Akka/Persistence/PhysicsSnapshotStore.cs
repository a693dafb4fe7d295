using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Config;
using Akka.Persistence.Sql.Snapshot;

namespace ActorPhysics.Akka.Persistence;

/// <summary>The snapshot store of Akka.Persistence.Sql on the table that <see cref="PluginTables"/> chooses. It tells the <see cref="RollbackCheck"/> what it stores.</summary>
internal sealed class PhysicsSnapshotStore : SqlSnapshotStore
{
    private readonly PluginStart _start;
    private readonly StoredRows? _rows;

    public PhysicsSnapshotStore(Config config)
        : this(PluginStart.Prepare(Context, config))
    {
    }

    private PhysicsSnapshotStore(PluginStart start)
        : base(start.Config)
    {
        _start = start;
        _rows = start.Failure is null
            ? RollbackCheck.Of(Context.System, Self.Path.Name)?.RowsOf(new SnapshotConfig(start.Config.WithFallback(SqlPersistence.DefaultSnapshotConfiguration)).TableConfig)
            : null;
    }

    protected override async Task<SelectedSnapshot?> LoadAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        SelectedSnapshot? found = await base.LoadAsync(persistenceId, criteria, cancellationToken).ConfigureAwait(false);
        if (_rows is not null && found?.Snapshot is SnapshotCatalogue)
        {
            // The row may be that of a cancelled COMMIT. Saving it again waits until the standby has it, and the parts that it names.
            await SaveAsync(found.Metadata, found.Snapshot, cancellationToken).ConfigureAwait(false);
        }

        return found;
    }

    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        return _rows is null || snapshot is not (SnapshotCatalogue or SnapshotPart)
            ? base.SaveAsync(metadata, snapshot, cancellationToken)
            : _rows.WriteAsync([(metadata.PersistenceId, 0)], WriteAsync, row => [row]);

        async Task<StoredRow> WriteAsync()
        {
            await base.SaveAsync(metadata, snapshot, cancellationToken).ConfigureAwait(false);

            // After a timeout Akka reports a failure, and deletes the row.
            cancellationToken.ThrowIfCancellationRequested();
            return new StoredRow(metadata.PersistenceId, metadata.SequenceNr);
        }
    }

    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken)
    {
        _rows?.Forget(metadata.PersistenceId, metadata.SequenceNr, metadata.SequenceNr);
        return base.DeleteAsync(metadata, cancellationToken);
    }

    protected override Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        _rows?.Forget(persistenceId, criteria.MinSequenceNr, criteria.MaxSequenceNr);
        return base.DeleteAsync(persistenceId, criteria, cancellationToken);
    }

    protected override void PreStart()
    {
        if (_start.Failure is null)
        {
            base.PreStart();
        }
        else
        {
            BecomeStacked(_start.AwaitRestart(Context, Stash));
        }
    }
}
