using ActorPhysics.Akka.Configuration;
using Akka.Actor;
using Akka.Persistence.Sql.Config;
using LinqToDB;
using LinqToDB.Data;

namespace ActorPhysics.Akka.Persistence;

/// <summary>Looks for persistence ids in the tables of a plugin's SQLite or PostgreSQL database, over the connection that the plugin would use. It blocks.</summary>
internal sealed class TableInspector(DataConnection connection, string? schema, string idColumn) : IDisposable
{
    private bool IsSqlite => connection.DataProvider.Name.StartsWith(ProviderName.SQLite, StringComparison.Ordinal);

    /// <returns>Null for another kind of database, or when the plugin's connection is not known.</returns>
    public static TableInspector? TryCreate(ActorSystem system, PluginDatabase database)
    {
        string id = system.Settings.Config.GetString($"{database.Plugin}.plugin-id");
        if (system.Settings.Setup.Get<MultiDataOptionsSetup>() is not { HasValue: true } setup || !setup.Value.TryGetDataOptionsFor(id, out DataOptions? options))
        {
            // A DataOptionsSetup overrides the connection string and does not reveal its own.
            options = system.Settings.Setup.Get<DataOptionsSetup>().HasValue ? null : new DataOptions().UseConnectionString(database.Provider, database.ConnectionString);
        }

        // A first start may scan a large table of the application, so there is no timeout.
        return options is not null && PluginDatabase.IsKnown(options.ConnectionOptions.ProviderName ?? database.Provider)
            ? new TableInspector(new DataConnection(options) { CommandTimeout = 0 }, system.Settings.Config.GetString($"{database.Plugin}.default.schema-name"), database.IdColumn)
            : null;
    }

    /// <summary>Whether there is such a table with persistence ids. The application may use the name for something else.</summary>
    public bool Exists(string table) => IsSqlite
        ? Any("FROM pragma_table_info(@a) WHERE name = @b COLLATE NOCASE", table, idColumn)
        : Any("FROM pg_attribute WHERE attrelid = to_regclass(@a) AND attname::text = @b", NameOf(table), idColumn);

    public bool IsReadable(string table) => IsSqlite || !Any("WHERE NOT has_table_privilege(to_regclass(@a), 'SELECT')", NameOf(table));

    public bool HasId(string table, string id) => HasRow(table, $"{Quote(idColumn)} = @a", id);

    public bool HasPrefix(string table, string prefix) => HasRow(table, $"substr({Quote(idColumn)}, 1, length(@a)) = @a", prefix);

    /// <summary>Whether a node has stored more than its probe and its registry, which even a refused start writes.</summary>
    public bool IsUsed(string table) => HasRow(
        table, $"{Quote(idColumn)} LIKE @a AND {Quote(idColumn)} NOT LIKE '%/probe' AND {Quote(idColumn)} NOT LIKE '%/book'", "actorphysics/%");

    public void Dispose() => connection.Dispose();

    public static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    private string NameOf(string table) => IsSqlite || string.IsNullOrEmpty(schema) ? Quote(table) : $"{Quote(schema)}.{Quote(table)}";

    private bool HasRow(string table, string condition, string value) => Exists(table) && (IsReadable(table)
        ? Any($"FROM {NameOf(table)} WHERE {condition}", value)
        : throw new PhysicsConfigurationException(
            $"The table {table} may hold data of this node, and this database user may not read it. Grant SELECT on it, or name the tables to use in {PluginDatabase.TableSettings}"));

    private bool Any(string clauses, string a, string b = "") =>
        connection.Query<int>($"SELECT 1 {clauses} LIMIT 1", new DataParameter("a", a, DataType.Text), new DataParameter("b", b, DataType.Text)).Any();
}
