using ActorPhysics.Akka.Persistence;
using ActorPhysics.Akka.Wal;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Hosting.Storage;
using Akka.Actor;
using Akka.Configuration;
using Microsoft.Data.Sqlite;
using static ActorPhysics.Hosting.Configuration.Hocon.HoconTree;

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

        string folder = FullPathOf(path);
        bool isSqlite = config.GetString($"{PluginDatabase.Journal}.provider-name")?.StartsWith("SQLite", StringComparison.OrdinalIgnoreCase) ?? true;
        if (IsSet(LogKey) || (isSqlite && IsSet(DatabaseKey)))
        {
            string other = IsSet(LogKey) ? $"WalDirectory ({LogKey})" : $"ConnectionString ({DatabaseKey})";
            throw new PhysicsConfigurationException($"DataDirectory and {other} both say where the node's files are. Keep one of the two.");
        }

        config = $"{LogKey} = {Quote(folder)}" + config;
        if (isSqlite && config.GetString("actorphysics.persistence.journal") is null or PluginDatabase.Journal or WalSettings.Plugin)
        {
            return $"{DatabaseKey} = {Quote(ConnectionTo(Path.Combine(folder, SqliteFile)))}" + config;
        }

        return IsSet(StoreKey) ? config : $"{StoreKey} = {Quote(Path.Combine(folder, NodeStorage.StoreFolder))}" + config;
    }

    /// <summary>Creates the folder, if the system has the option.</summary>
    /// <exception cref="PhysicsConfigurationException">That fails, or the node would start empty although its data is nearby.</exception>
    public static void Prepare(ActorSystem system, PhysicsSettings settings)
    {
        if (system.Settings.Setup.Get<HostedNode>() is not { HasValue: true, Value.Options.DataDirectory: { } path })
        {
            if (settings.Journal == WalSettings.Plugin && WalSettings.FolderOf(system.Settings.Config) is var log && !DataFolder.Exists(log))
            {
                DataLeftBehind.Note(log, settings.Options);
            }

            return;
        }

        string folder = FullPathOf(path);
        if (DataFolder.Exists(folder) || File.Exists(Path.Combine(folder, SqliteFile)))
        {
            return;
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

        DataLeftBehind.Note(folder, settings.Options, other => Find(other, SqliteFile).Any(file => HasRows(file, system.Settings.Config, settings)));
    }

    /// <inheritdoc cref="DataLeftBehind.Describe"/>
    public static string? FindDataLeftBehind(PhysicsSettings settings) =>
        (settings.Wal?.Folder ?? Path.GetDirectoryName(settings.SqliteJournal?.FilePath)) is { Length: > 0 } folder
            ? DataLeftBehind.Describe(folder)
            : null;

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
        if (string.IsNullOrWhiteSpace(path) || isConnectionString || path[0] == '~' || path.AsSpan().ContainsAny(Path.GetInvalidPathChars()))
        {
            throw new PhysicsConfigurationException($"DataDirectory must be the path of a folder, such as /data/node, and is '{path}'.");
        }

        return Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
    }
}
