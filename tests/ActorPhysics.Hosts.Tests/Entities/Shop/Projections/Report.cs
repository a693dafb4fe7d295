using System.Data.Common;
using System.Reflection;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Events;
using ActorPhysics.Receivers.Tests;
using Microsoft.Data.Sqlite;
using Npgsql;

namespace ActorPhysics.Hosts.Tests.Entities.Shop.Projections;

public enum Database { Sqlite, Postgres }

/// <summary>Runs a theory on a database, or skips it without that server.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
public sealed class OnDatabaseAttribute : Xunit.Sdk.DataAttribute
{
    public OnDatabaseAttribute(Database database)
    {
        Database = database;
        Skip = database == Database.Postgres ? PostgresTheoryAttribute.Reason : null;
    }

    public Database Database { get; }

    public override IEnumerable<object[]> GetData(MethodInfo testMethod) => [[Database]];
}

/// <summary>An empty database, and projections of the customers' names into it.</summary>
internal sealed class Report(Database database, string folder) : IAsyncDisposable
{
    // The look at a projection's position waits for its running batch, however slow the machine is.
    public DbDataSource Source { get; } = database == Database.Postgres
        ? NpgsqlDataSource.Create($"{PostgresServer.CreateSchema()};Command Timeout=0")
        : SqliteFactory.Instance.CreateDataSource($"Data Source={folder}/{Guid.NewGuid():n}.db;Pooling=false");

    public static Task SetNameAsync(EntityEvent<Renamed> happened, ProjectionTransaction sql) => happened.Value is { } renamed
        ? sql.ExecuteAsync($"insert into names values ({happened.Id}, {renamed.Name}) on conflict (id) do update set name = excluded.name")
        : sql.ExecuteAsync($"delete from names where id = {happened.Id}");

    /// <summary>Runs a projection until it has caught up, and throws if it fails first.</summary>
    public static async Task CatchUpAsync(EntityClient entities, SqlProjection<Renamed> projection, string name = "names")
    {
        EntityEvents<Renamed> events = entities.Events<Renamed>("customer");
        using var done = new CancellationTokenSource();
        Task running = events.ProjectAsync(name, projection, done.Token);
        await HostCluster.UntilAsync(
            async () => running.IsCompleted || !await new Projector<Renamed>(events, name, projection).IsBehindAsync(default));
        await done.CancelAsync();
        await running.ContinueWith(ended => ended.IsCanceled ? Task.CompletedTask : ended, TaskScheduler.Default).Unwrap();
    }

    public SqlProjection<Renamed> Names(
        string constraint = "", int version = 1, Func<EntityEvent<Renamed>, ProjectionTransaction, Task>? apply = null) => new()
        {
            Database = Source,
            Version = version,
            Reset = $"drop table if exists names; create table names (id text primary key, name text {constraint})",
            Apply = apply ?? SetNameAsync,
        };

    /// <summary>The first column of all rows, with spaces between them.</summary>
    public async Task<string> ReadAsync(string query = "select id || '=' || name from names order by id")
    {
        await using DbCommand command = Source.CreateCommand(query);
        await using DbDataReader rows = await command.ExecuteReaderAsync();
        return string.Join(' ', rows.Cast<DbDataRecord>().Select(row => row[0]));
    }

    public async ValueTask DisposeAsync()
    {
        if (database == Database.Postgres)
        {
            await ReadAsync($"drop schema {new NpgsqlConnectionStringBuilder(Source.ConnectionString).SearchPath} cascade");
        }

        await Source.DisposeAsync();
    }
}
