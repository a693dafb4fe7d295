using System.Collections.Immutable;
using ActorPhysics.Akka.Messages;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Config;

namespace ActorPhysics.Akka.Persistence;

/// <summary>Tells the <see cref="RollbackCheck"/> what the journal's writes rest on, and what they have stored.</summary>
internal sealed class PostgresWrites(ActorSystem system, StoredRows? rows, RollbackCheck? snapshots)
{
    private const int StartBytes = 64;

    /// <returns>Null unless the journal or the snapshots are in PostgreSQL.</returns>
    public static PostgresWrites? TryCreate(ActorSystem system, string plugin, Config config)
    {
        StoredRows? rows = RollbackCheck.Of(system, plugin)?.RowsOf(new JournalConfig(config.WithFallback(SqlPersistence.DefaultJournalConfiguration)).TableConfig);
        RollbackCheck? snapshots = RollbackCheck.Of(system, PluginDatabase.SnapshotStore);
        return rows is null && snapshots is null ? null : new PostgresWrites(system, rows, snapshots);
    }

    public void BeforeRead(string persistenceId) => rows?.Watch(persistenceId);

    /// <summary>A trim rests on the replica's snapshots, which may be in another database.</summary>
    public Task CheckSnapshotsAsync(IEnumerable<AtomicWrite> messages, CancellationToken cancellation)
    {
        AtomicWrite[] trims = [.. messages.Where(message => EventsOf(message).Any(stored => stored.Payload is RecordsDiscarded))];
        if (trims.Length == 0 || snapshots?.Snapshots is not { } table)
        {
            return Task.CompletedTask;
        }

        Array.ForEach(trims, trim => table.WatchAll($"{trim.PersistenceId}/"));
        return snapshots.RunAsync(cancellation);
    }

    /// <param name="write">Returns one entry for each message, null where it was stored.</param>
    public Task<IImmutableList<Exception>> WriteAsync(AtomicWrite[] messages, Func<Task<IImmutableList<Exception>>> write) => rows is null ? write() : rows.WriteAsync(
        messages.DistinctBy(message => message.PersistenceId, StringComparer.Ordinal).Select(first => (first.PersistenceId, first.LowestSequenceNr - 1)),
        write,
        rejections => messages.Where((_, index) => rejections?.ElementAtOrDefault(index) is null)
            .Reverse().DistinctBy(message => message.PersistenceId, StringComparer.Ordinal).Select(last => RowOf(EventsOf(last).Last())));

    private static IEnumerable<IPersistentRepresentation> EventsOf(AtomicWrite message) => (IEnumerable<IPersistentRepresentation>)message.Payload;

    private StoredRow RowOf(IPersistentRepresentation stored)
    {
        bool isOurs = stored.Payload is IPhysicsMessage && system.Serialization.FindSerializerFor(stored.Payload) is PhysicsSerializer;
        byte[] payload = isOurs ? PhysicsSerializer.Serialize(stored.Payload) : [];
        return new StoredRow(stored.PersistenceId, stored.SequenceNr, Convert.ToHexStringLower(payload, 0, Math.Min(payload.Length, StartBytes)));
    }
}
