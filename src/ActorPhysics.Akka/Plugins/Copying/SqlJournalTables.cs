using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Config;
using Akka.Persistence.Sql.Db;
using Akka.Persistence.Sql.Journal.Types;
using LinqToDB.Data;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>
/// The events in the tables of Akka.Persistence.Sql. The plugin itself shows and takes only objects, never sees a given timestamp, and cuts tags at semicolons
/// when it reads them. It must have started, so that the tables exist.
/// </summary>
internal sealed class SqlJournalTables
{
    private readonly ActorSystem _system;
    private readonly JournalConfig _settings;
    private readonly AkkaPersistenceDataConnectionFactory _connections;

    // One writer for all events, as the plugin has, so that its replay filter drops none.
    private readonly string _writer = Guid.NewGuid().ToString("N");

    public SqlJournalTables(ActorSystem system, Config config)
    {
        var settings = new JournalConfig(config.WithFallback(SqlPersistence.DefaultJournalConfiguration));
        (_system, _settings) = (system, SqlRules.OptionsOf(system, settings.PluginId) is { } options ? settings.WithDataOptions(options) : settings);
        _connections = new AkkaPersistenceDataConnectionFactory(_settings);
    }

    private bool HasTagTable => _settings.PluginConfig.TagMode != TagMode.Csv;

    private string Separator => _settings.PluginConfig.TagSeparator;

    /// <summary>Includes the ids whose events are all deleted, which no query lists.</summary>
    public List<string> IdsWithDeletions()
    {
        using AkkaDataConnection connection = _connections.GetConnection();
        List<string> ids = [.. connection.GetTable<JournalRow>().Where(row => row.Deleted).Select(row => row.PersistenceId).Distinct()];
        return _settings.DaoConfig.SqlCommonCompatibilityMode ? [.. ids, .. connection.GetTable<JournalMetaData>().Select(row => row.PersistenceId).Distinct()] : ids;
    }

    public List<CopiedEvent> Read(string id, long from, long to, int max)
    {
        using AkkaDataConnection connection = _connections.GetConnection();
        List<JournalRow> rows = [.. RowsThrough(to).Where(row => !row.Deleted).OrderBy(row => row.SequenceNumber).Take(max)];
        ILookup<long, string>? tags = !HasTagTable || rows.Count == 0 ? null : RowsThrough(rows[^1].SequenceNumber)
            .Join(connection.GetTable<JournalTagRow>(), row => row.Ordering, tag => tag.OrderingId, (row, tag) => new { row.SequenceNumber, tag.TagValue })
            .ToLookup(each => each.SequenceNumber, each => each.TagValue);
        return rows.ConvertAll(row => new CopiedEvent(
            row.SequenceNumber,
            SqlRules.PayloadOf(_system, row.Identifier, row.Manifest, row.Message, _settings.DefaultSerializer),
            tags?.Contains(row.SequenceNumber) == true ? [.. tags[row.SequenceNumber]] : (row.Tags ?? "").Split(Separator, StringSplitOptions.RemoveEmptyEntries),
            row.EventManifest ?? row.Manifest ?? "",
            row.Timestamp,
            row.WriterUuid ?? ""));

        IQueryable<JournalRow> RowsThrough(long last) =>
            connection.GetTable<JournalRow>().Where(row => row.PersistenceId == id && row.SequenceNumber >= from && row.SequenceNumber <= last);
    }

    /// <summary>Writes all of the events or none.</summary>
    public async Task WriteAsync(string id, List<CopiedEvent> events, CancellationToken cancellation)
    {
        AkkaDataConnection connection = _connections.GetConnection();
        await using ConfiguredAsyncDisposable closing = connection.ConfigureAwait(false);
        DataConnectionTransaction transaction = await connection.BeginTransactionAsync(_settings.WriteIsolationLevel, cancellation).ConfigureAwait(false);
        await using ConfiguredAsyncDisposable rollback = transaction.ConfigureAwait(false);
        List<JournalTagRow> tags = [];
        foreach (CopiedEvent each in events)
        {
            long ordering = await connection.InsertWithInt64IdentityAsync(RowOf(id, each), cancellation).ConfigureAwait(false);
            tags.AddRange(each.Tags.Distinct(StringComparer.Ordinal)
                .Select(tag => new JournalTagRow { OrderingId = ordering, TagValue = tag, PersistenceId = id, SequenceNumber = each.SequenceNr }));
        }

        if (HasTagTable && tags.Count > 0)
        {
            await connection.GetTable<JournalTagRow>()
                .BulkCopyAsync(new BulkCopyOptions { BulkCopyType = BulkCopyType.MultipleRows, UseParameters = true }, tags, cancellation).ConfigureAwait(false);
        }

        await transaction.CommitAsync(cancellation).ConfigureAwait(false);
    }

    private JournalRow RowOf(string id, CopiedEvent stored) => new()
    {
        PersistenceId = id,
        SequenceNumber = stored.SequenceNr,
        Identifier = stored.Payload.Serializer,
        Manifest = stored.Payload.Manifest,
        Message = stored.Payload.Data.ToByteArray(),
        EventManifest = stored.Manifest,
        Tags = stored.Tags.Count == 0 ? "" : $"{Separator}{string.Join(Separator, stored.Tags)}{Separator}",
        Timestamp = stored.Timestamp > 0 ? stored.Timestamp : DateTime.UtcNow.Ticks,
        WriterUuid = _writer,
    };
}
