using ActorPhysics.Akka.Persistence;
using ActorPhysics.Nodes.Configuration.Binding;
using Akka.Configuration;
using Akka.Persistence.Snapshot;
using LinqToDB;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Configuration;

/// <summary>Refuses plugin settings that can never work. The node would take them for an outage of the database, and wait.</summary>
internal static class PluginChecks
{
    // linq2db also accepts other names that contain one of these.
    private static readonly string[] Providers = [.. typeof(ProviderName).GetFields().Select(each => each.GetValue(null)).OfType<string>(), "Npgsql", "SqlClient", "MariaDB"];

    public static void CheckClass(Config config, string plugin)
    {
        // An empty id is the system's default plugin. Akka.Persistence adds the settings of its own plugins later.
        string? name = config.WithFallback(global::Akka.Persistence.Persistence.DefaultConfig()).GetString($"{plugin}.class");
        if (!string.IsNullOrEmpty(plugin) && (name is null || Type.GetType(name) is null))
        {
            throw new PhysicsConfigurationException($"the persistence plugin cannot start: {plugin}.class "
                + (name is null ? $"is not set. The built-in journals are {PluginDatabase.Journal} and {Wal.WalSettings.Plugin}" : $"names no type that can be loaded: {name}"));
        }

        if (name is not null && typeof(MemorySnapshotStore).IsAssignableFrom(Type.GetType(name)))
        {
            throw new PhysicsConfigurationException($"{plugin} keeps snapshots in memory, and they replace the log: acknowledged writes would end with the process. Use {PluginDatabase.SnapshotStore}");
        }
    }

    public static void CheckNotCircular(Config config, string plugin, string kind)
    {
        string? id = string.IsNullOrEmpty(plugin) ? config.GetString($"akka.persistence.{kind}.plugin") : plugin;
        if (id is ActorPhysicsPersistence.JournalId or ActorPhysicsPersistence.SnapshotStoreId)
        {
            throw new PhysicsConfigurationException($"actorphysics.persistence: {id} keeps its data in replicas, so it cannot be the store beneath them. That is actorphysics.{kind}");
        }
    }

    public static void CheckConnection(PluginDatabase database)
    {
        if (!Providers.Any(known => database.Provider.Contains(known, StringComparison.OrdinalIgnoreCase)))
        {
            throw new PhysicsConfigurationException(
                $"{database.Plugin}.provider-name: `{database.Provider}` is no provider such as SQLite.MS or PostgreSQL.15{Spelling.Hint(database.Provider, Providers)}");
        }

        try
        {
            _ = database.FilePath;
        }
        catch (Exception wrong) when (wrong is ArgumentException or FormatException)
        {
            throw new PhysicsConfigurationException($"{database.Plugin}.connection-string is not of the form \"Data Source=FILE\" that SQLite needs: {wrong.Message}");
        }

        if (database.Provider == ProviderName.SQLiteMS && IsInMemory(new SqliteConnectionStringBuilder(database.ConnectionString)))
        {
            throw new PhysicsConfigurationException($"{database.Plugin}.connection-string names a database in memory: acknowledged writes would end with the process. Use \"Data Source=FILE\"");
        }
    }

    /// <summary>The folder is not created: it may be a volume that is not mounted, and the node would start empty.</summary>
    public static void CheckFolder(PluginDatabase database)
    {
        if (Path.GetDirectoryName(database.FilePath) is { } folder && !Directory.Exists(folder))
        {
            throw new PhysicsConfigurationException($"{database.Plugin}.connection-string: the folder {folder} does not exist");
        }
    }

    public static void CheckFile(PluginDatabase database)
    {
        if (Directory.Exists(database.FilePath) || (File.Exists(database.FilePath) && IsNoDatabase(database)))
        {
            throw NoDatabase(database);
        }
    }

    public static PhysicsConfigurationException NoDatabase(PluginDatabase database) =>
        new($"'{database.FilePath}' is no SQLite database. Move it away, or name another file.");

    /// <summary>Only SQLite may open the file, because closing another handle would release this process's locks on it.</summary>
    private static bool IsNoDatabase(PluginDatabase database)
    {
        try
        {
            using SqliteConnection connection = SqliteStatement.ConnectionTo(database);
            connection.Open();

            // Closing the only connection runs a checkpoint, which must reach the medium on macOS too.
            using var read = new SqliteCommand("PRAGMA fullfsync = ON; PRAGMA schema_version", connection) { CommandTimeout = 1 };
            read.ExecuteNonQuery();
            return false;
        }
        catch (SqliteException fault)
        {
            return fault.SqliteErrorCode == SQLitePCL.raw.SQLITE_NOTADB;
        }
    }

    private static bool IsInMemory(SqliteConnectionStringBuilder connection) => connection.Mode == SqliteOpenMode.Memory || connection.DataSource == ":memory:"
        || (connection.DataSource.StartsWith("file:", StringComparison.OrdinalIgnoreCase)
            && connection.DataSource["file:".Length..].Split('?', '&').Any(part => part is ":memory:" or "mode=memory" or "vfs=memdb"));
}
