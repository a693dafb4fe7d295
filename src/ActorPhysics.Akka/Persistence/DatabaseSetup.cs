using System.Runtime.CompilerServices;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Persistence.Upgrade;
using ActorPhysics.Nodes.Configuration;
using ActorPhysics.Nodes.Configuration.Hocon;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence.Sql.Config;
using LinqToDB;

namespace ActorPhysics.Akka.Persistence;

/// <summary>
/// Gives the plugins the connection options that make commits durable. These override the configuration, so they are derived only when the system exists and its configuration
/// is final. The plugins read them when they start, which is later still.
/// </summary>
/// <param name="early">The setup's configuration when <c>WithActorPhysics</c> was called; see <see cref="MisplacedData"/>.</param>
internal sealed class DatabaseSetup(Config early) : Setup
{
    /// <summary>The options that were made here. Any others are the application's, and choose the database.</summary>
    private static readonly ConditionalWeakTable<DataOptions, PluginDatabase> Derived = [];

    public static ActorSystemSetup AddTo(ActorSystemSetup setup)
    {
        Config config = setup.Get<BootstrapSetup>().FlatSelect(bootstrap => bootstrap.Config).GetOrElse(ConfigurationFactory.Load());
        return setup.And(setup.Get<MultiDataOptionsSetup>().GetOrElse(new MultiDataOptionsSetup())).And(setup.Get<DatabaseSetup>().GetOrElse(new DatabaseSetup(config)));
    }

    /// <returns>The journal's database if it is an SQLite file that may be read beside the plugin, otherwise null.</returns>
    /// <exception cref="PhysicsConfigurationException">It is not certain which database holds the node's data.</exception>
    public PluginDatabase? Apply(ActorSystem system, PhysicsSettings settings)
    {
        MultiDataOptionsSetup options = system.Settings.Setup.Get<MultiDataOptionsSetup>().Value;
        PluginDatabase journal = PluginDatabase.Of(system.Settings.Config, PluginDatabase.Journal);
        PluginDatabase snapshots = PluginDatabase.Of(system.Settings.Config, PluginDatabase.SnapshotStore);

        // As in release 0.1.0, the application's DataOptionsSetup chooses the database of every provider but SQLite.
        bool hasSharedOptions = system.Settings.Setup.Get<DataOptionsSetup>().HasValue;
        bool IsOurs(string plugin) => (!hasSharedOptions || (plugin == journal.Plugin ? journal : snapshots).IsSqlite)
            && (!options.TryGetDataOptionsFor(IdOf(system, plugin), out DataOptions? present) || Derived.TryGetValue(present!, out _));
        bool IsUsed(PluginDatabase database) => IsOurs(database.Plugin) && (database.Plugin == settings.Journal || database.Plugin == settings.SnapshotStore);

        lock (options)
        {
            Array.ForEach(Array.FindAll([journal, snapshots], IsUsed), PluginChecks.CheckConnection);
            Array.ForEach(Array.FindAll([journal, snapshots], IsUsed), PluginChecks.CheckFile);
            bool usesJournal = IsOurs(journal.Plugin) && settings.Journal == journal.Plugin;
            PluginDatabase located = usesJournal ? MisplacedData.Locate(journal, early, $"actorphysics/{settings.Cluster}/{settings.Node}/", system.Log) : journal;
            if (located != journal)
            {
                snapshots = snapshots.MovedTo(early);
            }
            else if (IsOurs(snapshots.Plugin) && settings.SnapshotStore == snapshots.Plugin && snapshots.MovedTo(early) != snapshots && (!usesJournal || journal.MovedTo(early) == journal))
            {
                // Only the snapshot store's setting came late.
                snapshots = MisplacedData.Locate(snapshots, early, $"actorphysics/{settings.Cluster}/", system.Log);
            }

            CheckNewFiles(
                system, Array.FindAll([located, snapshots], each => IsUsed(each) && each.FilePath is not null));
            Array.ForEach(Array.FindAll([located, snapshots], IsUsed), PluginChecks.CheckFolder);
            PluginDatabase synced = located with { Sync = SqliteDurability.NewSync() };
            DataOptions? ofJournal = DurableOptionsFor(synced);
            foreach (PluginDatabase database in new[] { located, snapshots }.Where(each => IsOurs(each.Plugin)))
            {
                bool sharesJournal = database.Provider == located.Provider && database.ConnectionString == located.ConnectionString;
                Register(system, options, database, sharesJournal ? ofJournal : DurableOptionsFor(database));
            }

            if (!hasSharedOptions)
            {
                GuardPostgres(system, options);
            }
            else if (IsPostgres(journal.Provider) || IsPostgres(snapshots.Provider))
            {
                // Akka.Persistence.Sql then ignores a plugin's own options, and changing the shared ones would change the application's plugins.
                system.Log.Warning(
                    "With a DataOptionsSetup, ActorPhysics cannot raise synchronous_commit, or notice a cancelled COMMIT or a database that went back. "
                    + "Give the options in a MultiDataOptionsSetup, under the ids {0} and {1}", IdOf(system, journal.Plugin), IdOf(system, snapshots.Plugin));
            }

            Array.ForEach(Array.FindAll([located, snapshots], IsUsed), PluginTables.Of(system).RequireDataInConfiguredTable);
            return usesJournal && located.FilePath is not null ? WithChosenTable(system, synced) : null;
        }
    }

    /// <summary>
    /// That a file exists proves nothing, since it may be the application's own and come with each release.
    /// </summary>
    private static void CheckNewFiles(ActorSystem system, PluginDatabase[] files)
    {
        PluginDatabase? doubtful = Array.Find(
            files, file => !Path.IsPathRooted(file.GivenPath) || RawText.FindProblem(file.GivenPath) is not null);
        if (doubtful is not null && !Array.Exists(files, file => file.HasRows("actorphysics/")))
        {
            DataDirectory.CheckNewStore(system, doubtful);
        }
    }

    private static PluginDatabase? WithChosenTable(ActorSystem system, PluginDatabase journal)
    {
        try
        {
            return journal with { Table = PluginTables.Of(system).OwnTableOf(journal.Plugin) ?? journal.Table };
        }
        catch (Exception failure) when (failure is not PhysicsConfigurationException)
        {
            system.Log.Warning("{0} cannot be read yet, so fencing checks go through the plugin until the next start: {1}", journal.FilePath, failure.Message);
            return null;
        }
    }

    private static string IdOf(ActorSystem system, string plugin) => system.Settings.Config.GetString($"{plugin}.plugin-id");

    private static DataOptions? DurableOptionsFor(PluginDatabase database) =>
        database.IsSqlite ? SqliteDurability.OptionsFor(database.Provider, database.ConnectionString, database.Sync)
        : IsPostgres(database.Provider) ? new DataOptions().UseConnectionString(database.Provider, database.ConnectionString)
        : null;

    private static bool IsPostgres(string? provider) => provider?.StartsWith(ProviderName.PostgreSQL, StringComparison.OrdinalIgnoreCase) == true;

    /// <summary>Adds <see cref="PostgresDurability"/> to the options that the plugins would use, whoever made them.</summary>
    private static void GuardPostgres(ActorSystem system, MultiDataOptionsSetup options)
    {
        var loss = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        RollbackCheck? check = null;
        foreach (string id in new[] { PluginDatabase.Journal, PluginDatabase.SnapshotStore }.Select(plugin => IdOf(system, plugin)))
        {
            if (!options.TryGetDataOptionsFor(id, out DataOptions? plain) || !IsPostgres(plain!.ConnectionOptions.ProviderName) || RollbackCheck.Of(plain) is not null)
            {
                continue;
            }

            check = check?.IsOn(plain) == true ? check : new RollbackCheck(plain, loss, system.Log);
            DataOptions guarded = check.NewOptions(plain);
            options.AddDataOptions(id, guarded);
            if (Derived.TryGetValue(plain, out PluginDatabase? database))
            {
                Derived.Add(guarded, database);
            }
        }
    }

    private static void Register(ActorSystem system, MultiDataOptionsSetup options, PluginDatabase database, DataOptions? durable)
    {
        // Systems that are created from one setup share its options. Each database then needs a plugin id of its own, and so does each system's rollback check.
        string id = IdOf(system, database.Plugin);
        if (options.TryGetDataOptionsFor(id, out DataOptions? present) && Derived.TryGetValue(present!, out PluginDatabase? taken) && (taken != database || IsPostgres(taken.Provider)))
        {
            id = $"{id}-{Guid.NewGuid():n}";
            system.Settings.InjectTopLevelFallback($"{database.Plugin}.plugin-id = {HoconTree.Quote(id)}");
            if (IdOf(system, database.Plugin) != id && taken == database)
            {
                return;
            }

            if (IdOf(system, database.Plugin) != id)
            {
                throw new PhysicsConfigurationException(
                    $"another system with the same setup and {database.Plugin}.plugin-id uses another database: call WithActorPhysics once for each system");
            }
        }

        if (durable is not null)
        {
            var derived = new DataOptions(durable.ConnectionOptions);
            Derived.Add(derived, database);
            options.AddDataOptions(id, derived);
        }
    }
}
