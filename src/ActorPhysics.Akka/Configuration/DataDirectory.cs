using ActorPhysics.Akka.Persistence;
using ActorPhysics.Akka.Wal;
using ActorPhysics.Nodes.Storage;
using Akka.Actor;
using Akka.Configuration;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Configuration;

/// <summary>Puts a node's files into <see cref="ActorPhysicsOptions.DataDirectory"/>, whichever store it uses.</summary>
internal static class DataDirectory
{
    private const string SqliteFile = "actorphysics.db";
    private const string LogKey = $"{WalSettings.Plugin}.dir";
    private const string DatabaseKey = $"{PluginDatabase.Journal}.connection-string";
    private const string StoreKey = "actorphysics.store.dir";

    /// <summary>Both the log and the SQLite file are placed, so that <see cref="OtherStoreCheck"/> notices a change of the store.</summary>
    /// <exception cref="PhysicsConfigurationException">The path is none, or another setting places the same files.</exception>
    public static Config AddTo(Config config, string path)
    {
        bool IsSet(string key) => config.GetString(key) is { Length: > 0 } value && value != PhysicsSettings.SharedReference.GetString(key);
        Config With(string key, string value) => ConfigValues.Of((key, value)).WithFallback(config);

        string folder = FullPathOf(path);
        bool isSqlite = config.GetString($"{PluginDatabase.Journal}.provider-name")?.StartsWith("SQLite", StringComparison.OrdinalIgnoreCase) ?? true;
        if (IsSet(LogKey) || (isSqlite && IsSet(DatabaseKey)))
        {
            string other = IsSet(LogKey) ? $"WalDirectory ({LogKey})" : $"ConnectionString ({DatabaseKey})";
            throw new PhysicsConfigurationException($"DataDirectory and {other} both say where the node's files are. Keep one of the two.");
        }

        config = With(LogKey, folder);
        if (isSqlite && config.GetString("actorphysics.persistence.journal") is null or PluginDatabase.Journal or WalSettings.Plugin)
        {
            return With(DatabaseKey, ConnectionTo(Path.Combine(folder, SqliteFile)));
        }

        return IsSet(StoreKey) ? config : With(StoreKey, Path.Combine(folder, NodeStorage.StoreFolder));
    }

    /// <summary>Creates the folder, if the system has the option.</summary>
    /// <exception cref="PhysicsConfigurationException">That fails, or the node would start empty although its data is nearby.</exception>
    public static void Prepare(ActorSystem system, PhysicsSettings settings)
    {
        if (system.Settings.Setup.Get<HostedNode>() is not { HasValue: true, Value.Options.DataDirectory: { } path })
        {
            return;
        }

        string folder = FullPathOf(path);
        if (DataFolder.Exists(folder) || File.Exists(Path.Combine(folder, SqliteFile)))
        {
            return;
        }

        if (settings.Journal == WalSettings.Plugin || IsSqliteJournal(system.Settings.Config, settings))
        {
            CheckNewStore(system, path);
        }

        if (NewStore.FindRestoreRefusal(folder, settings.Options.Cluster, $"Set Physics__RestoreFrom={folder}.")
            is { } refusal)
        {
            throw new PhysicsConfigurationException(refusal);
        }

        string parent = Path.GetDirectoryName(folder) ?? folder;
        if (Array.Find([folder, parent], File.Exists) is { } file)
        {
            throw new PhysicsConfigurationException($"DataDirectory: {file} is a file. Name a folder.");
        }

        if (!Directory.Exists(parent))
        {
            throw new PhysicsConfigurationException($"DataDirectory: the folder {parent} does not exist. Create it, or mount its volume.");
        }

        try
        {
            RefuseDataNearby(folder, [folder, parent, Environment.CurrentDirectory], system.Settings.Config, settings);
            new PhysicalDisk().CreateFolder(folder);
        }
        catch (Exception fault) when (DiskErrors.IsEnvironmental(fault))
        {
            throw new PhysicsConfigurationException($"DataDirectory: {folder} cannot be used: {fault.Message}");
        }
    }

    /// <summary>Refuses a write-ahead log that would begin where <see cref="NewStore"/> does not allow it.</summary>
    /// <inheritdoc cref="CheckNewStore(ActorSystem, string, string?)"/>
    public static void CheckLog(ActorSystem system)
    {
        Config config = system.Settings.Config;
        if (DataFolder.Exists(WalSettings.FolderOf(config)))
        {
            return;
        }

        if (config.GetString(LogKey) is { } folder && !string.IsNullOrWhiteSpace(folder))
        {
            CheckNewStore(system, folder, "WalDirectory = \"/data/node\"");
        }
        else
        {
            CheckNewStore(system, PluginDatabase.Of(config, PluginDatabase.Journal), "-log");
        }
    }

    /// <inheritdoc cref="CheckNewStore(ActorSystem, string, string?)" path="/exception"/>
    public static void CheckArchive(ActorSystem system, PhysicsSettings settings)
    {
        const string Example = "Physics__Archive=/mnt/backups";
        if (NewStore.FindArchiveRefusal(
            settings.Options.Archive, HostedNode.FindServices(system), Example) is { } refusal)
        {
            throw new PhysicsConfigurationException(refusal);
        }
    }

    /// <summary>Call it for a path that holds no data yet.</summary>
    /// <param name="setting">
    /// The setting that gives the path; null if it is the default or <c>DataDirectory</c>.
    /// </param>
    /// <exception cref="PhysicsConfigurationException">A <see cref="NewStore"/> may not begin there.</exception>
    public static void CheckNewStore(ActorSystem system, string path, string? setting = null)
    {
        string example =
            setting ?? "Physics__DataDirectory=/data/node, or physics.DataDirectory = \"/data/node\" in code";
        if (NewStore.FindRefusal(path, HostedNode.FindServices(system), example) is { } refusal)
        {
            throw new PhysicsConfigurationException(refusal);
        }
    }

    /// <summary>Call it if the SQLite file, or the log beside it, holds no data yet.</summary>
    /// <param name="suffix">What the store's name adds to that of the file.</param>
    /// <inheritdoc cref="CheckNewStore(ActorSystem, string, string?)"/>
    public static void CheckNewStore(ActorSystem system, PluginDatabase database, string suffix = "")
    {
        string file = database.GivenPath ?? SqliteFile;
        string name =
            database.Plugin == PluginDatabase.Journal ? "ConnectionString" : $"{database.Plugin}.connection-string";
        CheckNewStore(system, file + suffix, file == SqliteFile ? null : $"{name} = \"Data Source=/data/node.db\"");
    }

    private static bool IsSqliteJournal(Config config, PhysicsSettings settings) =>
        settings.Journal == PluginDatabase.Journal && PluginDatabase.Of(config, PluginDatabase.Journal).IsSqlite;

    /// <summary>Names those that have this node's log; null if none has.</summary>
    private static string? LogsAmong(IEnumerable<string> folders, PhysicsSettings settings) =>
        folders.Distinct().Where(each => DataFolder.IsOf(each, settings.Cluster, settings.Node)).ToArray() is [_, ..] logs
            ? string.Join(" or ", logs.Order(StringComparer.Ordinal))
            : null;

    /// <summary>Looks for what a connection string, or the default, has left. Data of another cluster is no obstacle, as after a restore.</summary>
    private static void RefuseDataNearby(string folder, string[] places, Config config, PhysicsSettings settings)
    {
        IEnumerable<string> logs = places.SelectMany(place => Find(place, place == folder ? "*" : "*-log"));
        if (LogsAmong(logs.Concat(places), settings) is { } found)
        {
            throw Refusal(found, "Set DataDirectory to that folder");
        }

        if (places.SelectMany(place => Find(place, "*.db")).FirstOrDefault(file => HasRows(file, config, settings)) is { } database)
        {
            throw Refusal(database, "Name that file in ConnectionString, and remove DataDirectory");
        }

        PhysicsConfigurationException Refusal(string place, string remedy) => new(
            $"DataDirectory names {folder}, where the node would start empty, but its data is in {place}. "
            + $"{remedy}. If the data is obsolete, move it away.");
    }

    private static bool HasRows(string file, Config config, PhysicsSettings settings)
    {
        PluginDatabase journal = PluginDatabase.Of(config, PluginDatabase.Journal) with { ConnectionString = ConnectionTo(file) };
        try
        {
            return journal.HasRows($"actorphysics/{settings.Cluster}/{settings.Node}/");
        }
        catch (SqliteException)
        {
            // The file is another program's.
            return false;
        }
    }

    private static string[] Find(string folder, string pattern) =>
        Directory.Exists(folder) ? Directory.GetFileSystemEntries(folder, pattern, new EnumerationOptions { IgnoreInaccessible = true }) : [];

    private static string ConnectionTo(string file) => new SqliteConnectionStringBuilder { DataSource = file }.ToString();

    private static string FullPathOf(string path)
    {
        bool isConnectionString = path.StartsWith("Data Source=", StringComparison.OrdinalIgnoreCase);
        if (string.IsNullOrWhiteSpace(path) || isConnectionString
            || path.AsSpan().ContainsAny(Path.GetInvalidPathChars()))
        {
            throw new PhysicsConfigurationException($"DataDirectory must be the path of a folder, such as /data/node, and is '{path}'.");
        }

        return Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
    }
}
