using ActorPhysics.Akka.Messages;
using Akka.Persistence;

namespace ActorPhysics.Akka.Persistence;

/// <summary>An encoded node manifest.</summary>
internal sealed record StoredManifest(ReadOnlyMemory<byte> Bytes) : IPhysicsMessage;

/// <summary>Reads the newest manifest of a persistence id, appends one if it was given one, completes <c>outcome</c> and stops.</summary>
internal sealed class ManifestStream : UntypedPersistentActor
{
    private readonly StoredManifest? _update;
    private readonly TaskCompletionSource<StoredManifest?> _outcome;
    private StoredManifest? _newest;

    public ManifestStream(string persistenceId, string journal, string snapshots, StoredManifest? update, TaskCompletionSource<StoredManifest?> outcome)
    {
        (PersistenceId, _update, _outcome) = (persistenceId, update, outcome);
        (JournalPluginId, SnapshotPluginId) = (journal, snapshots);
    }

    public override string PersistenceId { get; }

    public override Recovery Recovery => new(SnapshotSelectionCriteria.None);

    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case StoredManifest stored:
                _newest = stored;
                break;
            case RecoveryCompleted when _update is not null:
                Persist(_update, Complete);
                break;
            case RecoveryCompleted:
                Complete(_newest);
                break;
            default:
                break;
        }
    }

    protected override void OnCommand(object message) => Unhandled(message);

    protected override void OnRecoveryFailure(Exception reason, object? message = null) => Fail(reason.Message);

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => Fail(cause.Message);

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => Fail(cause.Message);

    protected override void PostStop()
    {
        _outcome.TrySetCanceled();
        base.PostStop();
    }

    private void Complete(StoredManifest? manifest)
    {
        _outcome.TrySetResult(manifest);
        Context.Stop(Self);
    }

    private void Fail(string reason)
    {
        _outcome.TrySetException(new JournalUnfitException($"The journal '{JournalPluginId}' cannot keep '{PersistenceId}': {reason}"));
        Context.Stop(Self);
    }
}
