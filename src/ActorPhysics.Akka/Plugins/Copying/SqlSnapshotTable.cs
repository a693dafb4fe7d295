using System.Runtime.CompilerServices;
using ActorPhysics.Akka.Protos;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Config;
using Akka.Persistence.Sql.Db;
using Akka.Persistence.Sql.Snapshot;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>The snapshots in the table of Akka.Persistence.Sql, as bytes. The plugin must have started, so that the table exists.</summary>
internal sealed class SqlSnapshotTable
{
    private readonly ActorSystem _system;
    private readonly SnapshotConfig _settings;
    private readonly AkkaPersistenceDataConnectionFactory _connections;

    public SqlSnapshotTable(ActorSystem system, Config config)
    {
        var settings = new SnapshotConfig(config.WithFallback(SqlPersistence.DefaultSnapshotConfiguration));
        (_system, _settings) = (system, SqlRules.OptionsOf(system, settings.PluginId) is { } options ? settings.WithDataOptions(options) : settings);
        _connections = new AkkaPersistenceDataConnectionFactory(_settings);
    }

    public List<string> Ids()
    {
        using AkkaDataConnection connection = _connections.GetConnection();
        IQueryable<string> ids = connection.UseDateTime
            ? connection.GetTable<DateTimeSnapshotRow>().Select(row => row.PersistenceId)
            : connection.GetTable<LongSnapshotRow>().Select(row => row.PersistenceId);
        return [.. ids.Distinct()];
    }

    /// <summary>The newest snapshot up to a sequence number, or null.</summary>
    public StoredSnapshot? Load(string id, long max)
    {
        using AkkaDataConnection connection = _connections.GetConnection();
        if (connection.UseDateTime)
        {
            return connection.GetTable<DateTimeSnapshotRow>().Where(row => row.PersistenceId == id && row.SequenceNumber <= max).OrderByDescending(row => row.SequenceNumber)
                .FirstOrDefault() is { } dated ? Snapshot(dated.SequenceNumber, dated.Created.Ticks, dated.SerializerId, dated.Manifest, dated.Payload) : null;
        }

        return connection.GetTable<LongSnapshotRow>().Where(row => row.PersistenceId == id && row.SequenceNumber <= max).OrderByDescending(row => row.SequenceNumber)
            .FirstOrDefault() is { } found ? Snapshot(found.SequenceNumber, found.Created, found.SerializerId, found.Manifest, found.Payload) : null;

        StoredSnapshot Snapshot(long sequenceNr, long ticks, int? serializer, string manifest, byte[] data) => new(
            new SnapshotMetadata(id, sequenceNr, new DateTime(ticks, DateTimeKind.Utc)), SqlRules.PayloadOf(_system, serializer, manifest, data, _settings.DefaultSerializer));
    }

    public async Task SaveAsync(StoredSnapshot snapshot, CancellationToken cancellation)
    {
        (string id, long sequenceNr, DateTime time) = (snapshot.Metadata.PersistenceId, snapshot.Metadata.SequenceNr, snapshot.Metadata.Timestamp);
        SerializedObject payload = snapshot.Payload;
        byte[] data = payload.Data.ToByteArray();
        AkkaDataConnection connection = _connections.GetConnection();
        await using ConfiguredAsyncDisposable closing = connection.ConfigureAwait(false);
        await (connection.UseDateTime
            ? connection.InsertOrReplaceAsync(
                new DateTimeSnapshotRow { PersistenceId = id, SequenceNumber = sequenceNr, Created = time, SerializerId = payload.Serializer, Manifest = payload.Manifest, Payload = data },
                cancellation)
            : connection.InsertOrReplaceAsync(
                new LongSnapshotRow { PersistenceId = id, SequenceNumber = sequenceNr, Created = time.Ticks, SerializerId = payload.Serializer, Manifest = payload.Manifest, Payload = data },
                cancellation)).ConfigureAwait(false);
    }
}
