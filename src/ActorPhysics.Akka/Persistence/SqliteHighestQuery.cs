using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Persistence;

/// <summary>Reads the highest sequence number of a persistence id from the journal's index. It never waits for a database lock, so replicas call it on their own thread.</summary>
internal sealed class SqliteHighestQuery(PluginDatabase journal) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly SqliteConnection _connection = SqliteStatement.ConnectionTo(journal);
    private SqliteStatement? _query;
    private bool _isDisposed;

    /// <returns>Null if the query fails.</returns>
    public long? TryRead(string persistenceId)
    {
        lock (_gate)
        {
            try
            {
                return _isDisposed ? null : (_query ??= Prepare()).Bind(1, persistenceId).Run();
            }
            catch (SqliteException)
            {
                return null;
            }
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _query?.Dispose();
            _connection.Dispose();
        }
    }

    private SqliteStatement Prepare()
    {
        _connection.Open();

        // Closing the last connection runs a checkpoint, which must reach the medium on macOS too.
        using var pragma = new SqliteStatement(_connection, "PRAGMA fullfsync = ON");
        pragma.Run();
        return new SqliteStatement(_connection, $"SELECT max([{journal.SequenceColumn}]) FROM [{journal.Table}] WHERE [{journal.IdColumn}] = ?1");
    }
}
