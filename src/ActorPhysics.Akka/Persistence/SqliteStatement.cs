using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace ActorPhysics.Akka.Persistence;

/// <summary>A prepared statement for a hot path. Unlike a <see cref="SqliteCommand"/>, it waits for a lock no longer than the connection's busy timeout.</summary>
internal sealed class SqliteStatement : IDisposable
{
    private readonly sqlite3 _database;
    private readonly sqlite3_stmt _statement;

    public SqliteStatement(SqliteConnection connection, string sql)
    {
        _database = connection.Handle!;
        Check(raw.sqlite3_prepare_v2(_database, sql, out _statement));
    }

    /// <summary>A connection outside the pool, which its owner keeps open.</summary>
    public static SqliteConnection ConnectionTo(PluginDatabase database) => new(new SqliteConnectionStringBuilder(database.ConnectionString) { Pooling = false }.ToString());

    public SqliteStatement Bind(int index, long value) => Check(raw.sqlite3_bind_int64(_statement, index, value));

    public SqliteStatement Bind(int index, string value) => Check(raw.sqlite3_bind_text(_statement, index, value));

    public SqliteStatement Bind(int index, byte[] value) => Check(raw.sqlite3_bind_blob(_statement, index, value));

    /// <returns>The first column of the first row; 0 if there is none, or it is null.</returns>
    public long Run()
    {
        try
        {
            int result = raw.sqlite3_step(_statement);
            Check(result);
            return result == raw.SQLITE_ROW ? raw.sqlite3_column_int64(_statement, 0) : 0;
        }
        finally
        {
            raw.sqlite3_reset(_statement);
        }
    }

    public void Dispose() => _statement.Dispose();

    private SqliteStatement Check(int result)
    {
        SqliteException.ThrowExceptionForRC(result, _database);
        return this;
    }
}
