using System.Runtime.CompilerServices;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Core.Coordinates;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Persistence;

/// <summary>
/// Chooses the tables of one system's plugins where the settings name none. A new installation gets tables of its own. Release 0.1.0 used the default tables of
/// Akka.Persistence.Sql, and data that is there stays there. The methods block, and throw rather than guess when the database cannot be read.
/// </summary>
internal sealed class PluginTables
{
    private const int NotADatabase = 26;

    private static readonly ConditionalWeakTable<ActorSystem, PluginTables> BySystem = [];

    private readonly ActorSystem _system;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, string?> _chosen = new(StringComparer.Ordinal);

    private PluginTables(ActorSystem system) => _system = system;

    private Config Config => _system.Settings.Config;

    private string ClusterPrefix => $"actorphysics/{Config.GetString("actorphysics.cluster.id")}/";

    public static PluginTables Of(ActorSystem system) => BySystem.GetValue(system, static owner => new PluginTables(owner));

    /// <summary>The table that replaces the plugin's configured one; null if none does. The first answer holds for the life of the system.</summary>
    /// <exception cref="PhysicsConfigurationException">It is not certain which table holds the node's data.</exception>
    public string? OwnTableOf(string plugin)
    {
        lock (_gate)
        {
            if (!_chosen.TryGetValue(plugin, out string? table))
            {
                _chosen[plugin] = table = Choose(plugin);
            }

            return table;
        }
    }

    /// <summary>Refuses settings that name an empty table while the data is in the one that an earlier start chose.</summary>
    /// <exception cref="PhysicsConfigurationException">The node would start empty beside its data.</exception>
    public void RequireDataInConfiguredTable(PluginDatabase database)
    {
        string own = PluginDatabase.OwnTableNameOf(database.Plugin);
        if (database.OwnTable is not null || database.Table == own)
        {
            return;
        }

        try
        {
            using var chosen = TableInspector.TryCreate(_system, database with { IdColumn = "persistence_id" });
            using var configured = TableInspector.TryCreate(_system, database);
            if (chosen is not null && chosen.IsReadable(own) && chosen.HasPrefix(own, ClusterPrefix) && !configured!.HasPrefix(database.Table, ClusterPrefix))
            {
                throw new PhysicsConfigurationException(
                    $"This cluster's data is in the table {own}, but the class, table-mapping or table-name of {database.Plugin} selects {database.Table}. "
                    + $"Name the current tables in {PluginDatabase.TableSettings}");
            }
        }
        catch (Exception failure) when (failure is not PhysicsConfigurationException)
        {
            // A node may start before its database does.
            _system.Log.Warning("Could not check whether the table {0} holds data of this node: {1}", own, failure.Message);
        }
    }

    private string? Choose(string plugin)
    {
        if (plugin is not (PluginDatabase.Journal or PluginDatabase.SnapshotStore) || PluginDatabase.Of(Config, plugin) is not { OwnTable: { } own } database)
        {
            return null;
        }

        try
        {
            return Choose(database, own);
        }
        catch (SqliteException fault) when (fault.SqliteErrorCode == NotADatabase || Directory.Exists(database.FilePath))
        {
            // Unlike an outage, this does not pass.
            throw PluginChecks.NoDatabase(database);
        }
    }

    private string? Choose(PluginDatabase database, string own)
    {
        string plugin = database.Plugin;
        using var tables = TableInspector.TryCreate(_system, database);
        if (tables is null || (!Config.GetBoolean($"{plugin}.auto-initialize", true) && !tables.Exists(own)))
        {
            return null;
        }

        return (plugin == PluginDatabase.Journal ? JournalUsesOwn(tables, own, database.Table) : SnapshotsUseOwn(tables, own, database.Table)) ? own : null;
    }

    private bool JournalUsesOwn(TableInspector tables, string own, string former)
    {
        // A node writes this id before any replica starts, and never deletes it. The index finds it, however large the application's table is.
        string marker = RegistryActor.IdOf(Config.GetString("actorphysics.cluster.id"), new NodeId((ulong)Config.GetLong("actorphysics.node.id")));
        if (tables.HasId(own, marker))
        {
            return tables.IsReadable(former) && tables.HasId(former, marker)
                ? throw new PhysicsConfigurationException(
                    $"The tables {own} and {former} both hold data of this node. Name the current tables in {PluginDatabase.TableSettings}")
                : true;
        }

        // Data under any other id counts too: an edited node.id or cluster.id is only noticed in the table that holds the old one.
        return !tables.HasId(former, marker) && (tables.HasPrefix(own, ClusterPrefix) || !tables.HasPrefix(former, "actorphysics/"));
    }

    // Until a snapshot exists, the store follows the journal.
    private bool SnapshotsUseOwn(TableInspector tables, string own, string former) =>
        Config.GetString("actorphysics.persistence.journal") == PluginDatabase.Journal && OwnTableOf(PluginDatabase.Journal) is not null
            ? tables.HasPrefix(own, ClusterPrefix) || !tables.IsReadable(former) || !tables.HasPrefix(former, ClusterPrefix)
            : tables.HasPrefix(own, ClusterPrefix) && !tables.HasPrefix(former, ClusterPrefix);
}
