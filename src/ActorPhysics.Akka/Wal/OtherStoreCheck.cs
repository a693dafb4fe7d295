using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Nodes.Storage;
using Akka.Actor;
using Akka.Configuration;

namespace ActorPhysics.Akka.Wal;

/// <summary>Keeps a node from starting empty in one store while its votes and entries lie in the other. It creates neither store.</summary>
internal static class OtherStoreCheck
{
    private const string Setting = "actorphysics.persistence.journal";

    /// <exception cref="PhysicsConfigurationException">The data is, or may be, in a store that the settings do not select.</exception>
    public static void Run(ActorSystem system, PhysicsSettings settings)
    {
        Config config = system.Settings.Config;
        bool HasLog(string folder) => NodeStorage.IsOfAkkaHost(folder) && !DataFolder.IsOfOtherNode(folder, settings.Node);

        (string chosen, string usual) = (WalSettings.FolderOf(config), WalSettings.DefaultFolderOf(config));
        if (settings.Journal != WalSettings.Plugin)
        {
            if (Array.Find([chosen, usual], HasLog) is { } folder)
            {
                throw Refusal($"the write-ahead log {folder}", WalSettings.Plugin, settings, "move that folder away");
            }

            return;
        }

        if (!HasLog(chosen) && HasLog(usual))
        {
            throw new PhysicsConfigurationException($"This node's data is in {usual}, but {WalSettings.Plugin}.dir names {chosen}. Move the folder there, or remove the setting.");
        }

        PluginDatabase database = PluginDatabase.Of(config, PluginDatabase.Journal);
        PluginChecks.CheckConnection(database);
        if (Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(chosen)) is { } parent && !Directory.Exists(parent))
        {
            // It may be a volume that is not mounted.
            throw new PhysicsConfigurationException($"{WalSettings.Plugin}: the folder {parent} does not exist");
        }

        // Only a new log needs the other places: the server, and the file that release 0.1.0 may have used instead of the configured one.
        PluginDatabase[] places = !HasLog(chosen) ? [database, database.MovedTo(Config.Empty)] : database.FilePath is null ? [] : [database];
        if (Array.Find(places, place => HasData(system, place, settings)) is { } found)
        {
            throw found.FilePath is { } file
                ? Refusal($"the SQLite database {file}", PluginDatabase.Journal, settings, $"move {file}* away")
                : Refusal($"the database of {PluginDatabase.Journal}", PluginDatabase.Journal, settings, "remove that provider-name and connection-string from its settings");
        }
    }

    private static bool HasData(ActorSystem system, PluginDatabase database, PhysicsSettings settings)
    {
        // Release 0.1.0 writes a registry only in a cluster with a config group, but probes its journal at every start.
        string[] ids = [RegistryActor.IdOf(settings.Cluster, settings.Node), JournalProbe.IdOf(settings)];
        try
        {
            if (database.FilePath is not null)
            {
                return Array.Exists(ids, database.HasRows);
            }

            using TableInspector tables = TableInspector.TryCreate(system, database) ?? throw new NotSupportedException("only SQLite and PostgreSQL can be searched");
            return Array.Exists(database.Tables, table => Array.Exists(ids, id => tables.HasId(table, id)) && tables.IsUsed(table));
        }
        catch (Exception failure) when (failure is not PhysicsConfigurationException)
        {
            throw new PhysicsConfigurationException(
                $"Cannot check whether {database.FilePath ?? $"the database of {database.Plugin}"} holds data of this node: {failure.Message}. "
                + "If it holds none, move the file away, or remove the database from the settings.");
        }
    }

    private static PhysicsConfigurationException Refusal(string place, string plugin, PhysicsSettings settings, string setAside) => new(
        $"This node's data is in {place}, but {Setting} is \"{settings.Journal}\". To keep it there, set \"{plugin}\". "
        + "To move the cluster, start it with that setting, stop its clients, run `actorphysics backup FILE` and `actorphysics restore FILE --data DIR`, "
        + "and start the restored cluster with the new setting. "
        + $"Or, if every group has three voters or more, move one node at a time: while the others run, {setAside} and start this node, which copies its data from them. "
        + "See \"Moving to the other store\" in docs/hosts/akka-storage.md.");
}
