using ActorPhysics.Akka.Configuration;
using ActorPhysics.Machines.Stores;
using Akka.Configuration;
using Google.Protobuf;
using LinqToDB;
using LinqToDB.Data;
using LinqToDB.DataProvider.SQLite;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Persistence;

/// <summary>The database of one of this library's Akka.Persistence.Sql plugins, and the names that the plugin uses in it.</summary>
internal sealed record PluginDatabase(
    string Plugin, string Provider, string ConnectionString, string Table, string IdColumn, string SequenceColumn, string ManifestColumn, string PayloadColumn)
{
    /// <summary>Added to the path of an SQLite journal, it gives the default of <c>store.dir</c>.</summary>
    public const string StoreSuffix = "-store";

    public const string Journal = "actorphysics.journal";
    public const string SnapshotStore = "actorphysics.snapshot-store";

    public static string TableSettings => $"{Journal}.{TableKeyOf(Journal)} and {SnapshotStore}.{TableKeyOf(SnapshotStore)}";

    /// <summary>The table that <see cref="PluginTables"/> may choose instead of <see cref="Table"/>; null when the settings decide.</summary>
    public string? OwnTable { get; private init; }

    /// <summary>Shared by all writers of the SQLite file. Set on the journal that <see cref="DatabaseSetup"/> returns.</summary>
    public SqliteSync? Sync { get; init; }

    /// <summary>Those that may hold the data.</summary>
    public string[] Tables => OwnTable is null ? [Table] : [OwnTable, Table];

    public bool IsSqlite => Provider.StartsWith("SQLite", StringComparison.OrdinalIgnoreCase);

    /// <summary>The full path of the SQLite file; null for a database that is no plain file, or that another driver opens.</summary>
    public string? FilePath => Provider == ProviderName.SQLiteMS
        && new SqliteConnectionStringBuilder(ConnectionString) is { Mode: not SqliteOpenMode.Memory, DataSource: not ("" or ":memory:") and var source }
        && !source.StartsWith("file:", StringComparison.OrdinalIgnoreCase) && !source.StartsWith('|')
            ? Path.GetFullPath(source)
            : null;

    /// <summary>As <see cref="FilePath"/>, but as the connection string gives it.</summary>
    public string? GivenPath =>
        FilePath is null ? null : new SqliteConnectionStringBuilder(ConnectionString).DataSource;

    public static bool IsKnown(string provider) =>
        provider.StartsWith(ProviderName.SQLite, StringComparison.Ordinal) || provider.StartsWith(ProviderName.PostgreSQL, StringComparison.Ordinal);

    public static string OwnTableNameOf(string plugin) => plugin == Journal ? "actorphysics_journal" : "actorphysics_snapshot";

    public static string TableKeyOf(string plugin) => plugin == Journal ? "default.journal.table-name" : "default.snapshot.table-name";

    public static PluginDatabase Of(Config system, string plugin)
    {
        Config own = system.SafeWithFallback(PhysicsSettings.ReferenceFor(system)).GetConfig(plugin);
        string kind = plugin == Journal ? "journal" : "snapshot";
        Config defaults = global::Akka.Persistence.Sql.SqlPersistence.DefaultConfiguration.GetConfig(plugin == Journal ? "akka.persistence.journal.sql" : "akka.persistence.snapshot-store.sql");
        string Name(string key)
        {
            string path = $"{own.GetString("table-mapping", "default")}.{kind}.{key}";
            return own.GetString(path) ?? defaults.GetString(path) ?? defaults.GetString($"default.{kind}.{key}");
        }

        bool namesTable = own.HasPath(TableKeyOf(plugin)) || own.GetString("table-mapping", "default") != "default" || own.GetString("table-compatibility-mode") is not null;
        bool chooses = !namesTable && Type.GetType(own.GetString("class")) == (plugin == Journal ? typeof(PhysicsJournal) : typeof(PhysicsSnapshotStore));
        return new PluginDatabase(
            plugin, own.GetString("provider-name"), own.GetString("connection-string"), Name("table-name"),
            Name("columns.persistence-id"), Name("columns.sequence-number"), Name("columns.manifest"), Name(plugin == Journal ? "columns.message" : "columns.snapshot"))
        {
            OwnTable = chooses ? OwnTableNameOf(plugin) : null,
        };
    }

    /// <summary>The same tables in the database that another configuration names.</summary>
    public PluginDatabase MovedTo(Config other)
    {
        PluginDatabase place = Of(other, Plugin);
        return this with { Provider = place.Provider, ConnectionString = place.ConnectionString };
    }

    /// <summary>Whether the SQLite file is in use, and has a row whose persistence id starts like this. A missing file is not created.</summary>
    public bool HasRows(string idPrefix)
    {
        if (!File.Exists(FilePath))
        {
            return false;
        }

        using SqliteConnection connection = SqliteStatement.ConnectionTo(this);
        connection.Open();

        // Closing the only connection runs a checkpoint, which must reach the medium on macOS too.
        Scalar(connection, "PRAGMA fullfsync = ON", "");
        using var tables = new TableInspector(new DataConnection(new DataOptions().UseConnection(SQLiteTools.GetDataProvider(SQLiteProvider.Microsoft), connection)), schema: null, IdColumn);
        return Array.Exists(Tables, table => tables.HasPrefix(table, idPrefix) && tables.IsUsed(table));
    }

    /// <summary>Whether the journal's SQLite file has this event, followed without a gap by nothing but events of the same incarnation. False proves nothing.</summary>
    public bool ConfirmsSoleWriter(string persistenceId, long sequenceNr, ulong incarnation)
    {
        try
        {
            using var connection = new SqliteConnection(ConnectionString) { DefaultTimeout = 1 };
            connection.Open();
            using var command = new SqliteCommand(
                $"SELECT [{SequenceColumn}], [{ManifestColumn}], CASE WHEN [{SequenceColumn}] > $from THEN [{PayloadColumn}] END FROM [{Table}] "
                + $"WHERE [{IdColumn}] = $id AND [{SequenceColumn}] >= $from ORDER BY 1",
                connection);
            command.Parameters.AddWithValue("$id", persistenceId);
            command.Parameters.AddWithValue("$from", sequenceNr);
            using SqliteDataReader rows = command.ExecuteReader();
            long expected = sequenceNr;
            for (; rows.Read(); expected++)
            {
                if (rows.GetInt64(0) != expected || (expected > sequenceNr && !IsAppendOf(incarnation, rows)))
                {
                    return false;
                }
            }

            return expected > sequenceNr;
        }
        catch (Exception failure) when (failure is SqliteException or InvalidOperationException or InvalidProtocolBufferException)
        {
            // The caller asks the plugin instead, which reports a lasting failure.
            return false;
        }
    }

    private static bool IsAppendOf(ulong incarnation, SqliteDataReader row) =>
        row.GetString(1) == "append.1" && Protos.RecordsAppended.Parser.ParseFrom(row.GetFieldValue<byte[]>(2)).Incarnation == incarnation;

    private static object? Scalar(SqliteConnection connection, string sql, string value)
    {
        using var command = new SqliteCommand(sql, connection);
        command.Parameters.AddWithValue("$value", value);
        return command.ExecuteScalar();
    }
}
