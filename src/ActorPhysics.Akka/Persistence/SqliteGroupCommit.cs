using ActorPhysics.Akka.Messages;
using Akka.Configuration;
using Akka.Persistence;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace ActorPhysics.Akka.Persistence;

/// <summary>
/// Inserts the waiting events of all replicas in one SQLite transaction. The rows are those that Akka.Persistence.Sql would write, and it reads and deletes them.
/// A prepared statement on an open connection takes a fraction of the CPU time of the plugin's streams and generated queries. Used within the journal actor.
/// </summary>
/// <param name="timeout">How long to wait for the database's lock.</param>
/// <param name="writesTags">See <see cref="WritesTags"/>.</param>
internal sealed class SqliteGroupCommit(PluginDatabase journal, TimeSpan timeout, bool writesTags = true) : IDisposable
{
    private const int MaxTransactionBytes = 4 * 1024 * 1024;

    private readonly Queue<(WriteMessages Request, List<IPersistentRepresentation> Events)> _waiting = new();
    private readonly SqliteConnection _connection = SqliteStatement.ConnectionTo(journal);
    private readonly Dictionary<string, SqliteStatement> _statements = new(StringComparer.Ordinal);

    private readonly string _insert = $"INSERT INTO [{journal.Table}] (created, persistence_id, sequence_number, manifest, message, deleted, {(writesTags ? "tags, " : "")}identifier, writer_uuid) "
        + $"VALUES (?1, ?2, ?3, ?4, ?5, 0, {(writesTags ? "'', " : "")}{PhysicsSerializer.Id}, '{Guid.NewGuid():N}')";

    public int Count => _waiting.Count;

    /// <summary>Whether the plugin's settings leave its rows as they are by default.</summary>
    public static bool Supports(Config plugin)
    {
        Config defaults = global::Akka.Persistence.Sql.SqlPersistence.DefaultJournalConfiguration;
        return plugin.GetConfig("event-adapter-bindings")?.AsEnumerable().Any() != true
            && !plugin.HasPath("default.journal.columns")
            && Array.TrueForAll(
                ["table-mapping", "table-compatibility-mode", "default.schema-name", "default.journal.use-writer-uuid-column"],
                key => plugin.GetString(key) is not { } value || value == defaults.GetString(key));
    }

    /// <summary>With a tag table alone, the plugin makes its journal without the column for tags. Replicas tag nothing, so the tag table stays empty.</summary>
    public static bool WritesTags(Config plugin) => !string.Equals(plugin.GetString("tag-write-mode"), "TagTable", StringComparison.OrdinalIgnoreCase);

    /// <summary>Replicas persist their events singly, so none has to be atomic with another.</summary>
    public void Add(WriteMessages request) => _waiting.Enqueue((request, request.Events()));

    /// <summary>Writes and answers all waiting requests. It blocks.</summary>
    public void Commit()
    {
        while (_waiting.Count > 0)
        {
            List<(WriteMessages Request, Exception? Conflict)> batch = [];
            Exception? failure = null;
            try
            {
                Transact(batch);
            }
            catch (Exception fault)
            {
                // It may be a failed fsync, so nothing is retried. Closing the connection rolls back.
                failure = fault;
                Close();
                batch.AddRange(_waiting.Select(write => (write.Request, (Exception?)null)));
                _waiting.Clear();
            }

            foreach ((WriteMessages request, Exception? conflict) in batch)
            {
                request.Reply(failure ?? conflict);
            }
        }
    }

    public void Dispose()
    {
        Close();
        _connection.Dispose();
    }

    private void Transact(List<(WriteMessages Request, Exception? Conflict)> batch)
    {
        if (_connection.Handle is null)
        {
            _connection.Open();
            raw.sqlite3_busy_timeout(_connection.Handle, (int)Math.Min((uint)timeout.TotalMilliseconds, int.MaxValue));
            journal.Sync!.Prepare(_connection);
        }

        journal.Sync!.CheckpointIfDue(_connection);
        Prepared("BEGIN IMMEDIATE").Run();
        for (long bytes = 0; bytes < MaxTransactionBytes && _waiting.Count > 0; _waiting.Dequeue())
        {
            batch.Add((_waiting.Peek().Request, Insert(_waiting.Peek().Events, ref bytes)));
        }

        Prepared("COMMIT").Run();
    }

    /// <returns>The conflict with another writer's row, if any. It aborts only its own statement, so a fenced replica fails alone.</returns>
    private SqliteException? Insert(List<IPersistentRepresentation> events, ref long bytes)
    {
        SqliteStatement insert = Prepared(_insert).Bind(1, TimeProvider.System.GetUtcNow().UtcTicks);
        try
        {
            foreach (IPersistentRepresentation stored in events)
            {
                byte[] message = PhysicsSerializer.Serialize(stored.Payload);
                bytes += message.Length;
                insert.Bind(2, stored.PersistenceId).Bind(3, stored.SequenceNr).Bind(4, PhysicsSerializer.ManifestOf(stored.Payload)).Bind(5, message).Run();
            }

            return null;
        }
        catch (SqliteException conflict) when (conflict.SqliteErrorCode == raw.SQLITE_CONSTRAINT && raw.sqlite3_get_autocommit(_connection.Handle) == 0)
        {
            return conflict;
        }
    }

    private SqliteStatement Prepared(string sql) => _statements.GetValueOrDefault(sql) ?? (_statements[sql] = new SqliteStatement(_connection, sql));

    private void Close()
    {
        foreach (SqliteStatement statement in _statements.Values)
        {
            statement.Dispose();
        }

        _statements.Clear();
        _connection.Close();
    }
}
