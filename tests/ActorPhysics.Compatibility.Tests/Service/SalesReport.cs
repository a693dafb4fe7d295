using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Entities;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Compatibility.Tests.Service;

/// <summary>A projection with one row for each purchase, so that a repeated event shows. Compiles against the release too.</summary>
internal sealed class SalesReport(string folder)
{
    public const string Name = "sales";

    private readonly string _database =
        new SqliteConnectionStringBuilder { DataSource = Path.Combine(folder, "report.db"), Pooling = false }.ToString();

    public SqlProjection<Bought> Projection => new()
    {
        Database = SqliteFactory.Instance.CreateDataSource(_database),

        // It fails the second time: an upgrade must not rebuild the table.
        Reset = "create table sales (id text, cents integer)",
        Apply = (happened, sql) => happened.Value is { } bought
            ? sql.ExecuteAsync($"insert into sales values ({happened.Id}, {bought.Cents})")
            : sql.ExecuteAsync($"delete from sales where id = {happened.Id}"),
    };

    /// <summary>Returns a customer's purchases in the order of their rows, once the table has the last of them.</summary>
    public async Task<string> ReadThroughAsync(string id, int last)
    {
        string rows = "";
        await EntityContents.UntilAsync(async () => (rows = await ReadAsync(id)).Split(',').Contains($"{last}"));
        return rows;
    }

    private async Task<string> ReadAsync(string id)
    {
        await using var connection = new SqliteConnection(_database);
        await connection.OpenAsync();
        await using var exists = new SqliteCommand("select 1 from sqlite_master where name = 'sales'", connection);
        await using var rows = new SqliteCommand("select group_concat(cents) from sales where id = @id", connection);
        rows.Parameters.AddWithValue("@id", id);
        return await exists.ExecuteScalarAsync() is null ? "" : $"{await rows.ExecuteScalarAsync()}";
    }
}
