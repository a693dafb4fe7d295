using System.Data.Common;
using ActorPhysics.Receivers.Tests;
using ActorPhysics.Testing;
using Microsoft.Data.Sqlite;
using Npgsql;

namespace ActorPhysics.Akka.Tests.Persistence;

/// <summary>An empty SQLite file or PostgreSQL schema.</summary>
internal sealed class TestDatabase : IDisposable
{
    private readonly string? _folder;
    private readonly string _connection;

    public TestDatabase(bool postgres)
    {
        _folder = postgres ? null : Directory.CreateTempSubdirectory("actorphysics-akka-").FullName;
        _connection = postgres ? $"{PostgresServer.CreateSchema()};Application Name={Guid.NewGuid():n}" : Quoted.DataSource($"{_folder}/shared.db");
    }

    /// <summary>The HOCON object that points a plugin at this database.</summary>
    public string Plugin => $$"""{ provider-name = "{{(_folder is null ? "PostgreSQL.15" : "SQLite.MS")}}", connection-string = {{Quoted.Hocon(_connection)}} }""";

    public async Task<object?> RunAsync(string sql)
    {
        await using DbConnection connection = _folder is null ? new NpgsqlConnection($"{_connection};Pooling=false") : new SqliteConnection(_connection);
        await connection.OpenAsync();
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        return await command.ExecuteScalarAsync();
    }

    public void Dispose()
    {
        if (_folder is null)
        {
            PostgresServer.DropSchema(_connection);
        }
        else
        {
            SqlSystems.Delete(_folder);
        }
    }
}
