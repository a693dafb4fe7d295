using System.Collections.Immutable;
using ActorPhysics.Client.Streams;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace ActorPhysics.Akka.Plugins;

/// <summary>Replays the events of a <see cref="StreamJournal"/>, through its event adapters, without fencing their writer.</summary>
internal sealed class ReadOnlyJournal : AsyncWriteJournal
{
    private readonly PluginConnection _connection;
    private readonly EventAdapters _adapters;
    private readonly PayloadCodec _codec = new(Context.System);

    // The base class runs both steps of a replay in one asynchronous flow, but does not say which actor asked.
    private readonly AsyncLocal<ReadOnlyRecovery?> _recovery = new();

    public ReadOnlyJournal(Config config)
    {
        string id = config.GetString("write-plugin", ActorPhysicsPersistence.JournalId);
        _connection = ActorPhysicsPersistence.Get(Context.System).Of(id);
        _adapters = global::Akka.Persistence.Persistence.Instance.Apply(Context.System).AdaptersFor(id);
    }

    private ReadOnlyRecovery Recovery => _recovery.Value ?? throw new InvalidOperationException($"Akka.Persistence called the journal outside of {nameof(ReplayMessages)}.");

    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) => _connection.CheckHealthAsync(cancellationToken);

    public override async Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) =>
        (await Recovery.DescribeAsync(_connection, cancellationToken).ConfigureAwait(false)).LastSequence;

    public override async Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max, Action<IPersistentRepresentation> recoveryCallback)
    {
        await foreach ((long from, StreamPage page) in _connection.ReplayAsync(persistenceId, fromSequenceNr, toSequenceNr, max).ConfigureAwait(false))
        {
            Recovery.CheckNothingMissed(from, page.Info);
            foreach (IPersistentRepresentation stored in page.Events.Select(_codec.Decode))
            {
                foreach (object adapted in _adapters.Get(stored.Payload.GetType()).FromJournal(stored.Payload, stored.Manifest).Events)
                {
                    recoveryCallback(stored.WithPayload(adapted));
                }
            }
        }
    }

    protected override Task<IImmutableList<Exception?>?> WriteMessagesAsync(IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken) =>
        messages.FirstOrDefault() is { } write
            ? Task.FromException<IImmutableList<Exception?>?>(ReadOnlyRecovery.Refusal(write.PersistenceId))
            : Task.FromResult<IImmutableList<Exception?>?>(null);

    protected override Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
        Task.FromException(ReadOnlyRecovery.Refusal(persistenceId));

    protected override bool AroundReceive(Receive receive, object message)
    {
        _recovery.Value = message is not ReplayMessages replay ? null
            : _connection.Readers.TryGetValue(replay.PersistentActor, out ReadOnlyRecovery? begun) && begun.PersistenceId == replay.PersistenceId ? begun
            : new ReadOnlyRecovery(replay.PersistenceId);
        bool isHandled = base.AroundReceive(receive, message);
        _recovery.Value = null;
        return isHandled;
    }
}
