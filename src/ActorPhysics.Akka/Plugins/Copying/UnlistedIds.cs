using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Config;
using Akka.Persistence.Sql.Db;
using Akka.Persistence.Sql.Journal;
using Akka.Persistence.Sql.Journal.Types;
using Akka.Persistence.Sql.Snapshot;
using LinqToDB;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>Finds the persistence ids that no query lists, because their events are all deleted or they have only snapshots. Knows our plugins and Akka.Persistence.Sql.</summary>
internal static class UnlistedIds
{
    public static async Task<List<string>> FindAsync(ActorSystem system, string plugin, CancellationToken cancellation)
    {
        Config config = system.Settings.Config.GetConfig(plugin);
        var type = Type.GetType(config.GetString("class"));
        if (type == typeof(StreamSnapshotStore))
        {
            return await StreamSnapshotStore.ConnectionOf(system, config).CallAsync(streams => SnapshotBlobs.EventlessIdsAsync(streams, cancellation)).ConfigureAwait(false);
        }

        return typeof(SqlWriteJournal).IsAssignableFrom(type) ? await Task.Run(() => InSqlJournal(system, config), cancellation).ConfigureAwait(false)
            : typeof(SqlSnapshotStore).IsAssignableFrom(type) ? await Task.Run(() => InSqlSnapshots(system, config), cancellation).ConfigureAwait(false)
            : [];
    }

    private static List<string> InSqlJournal(ActorSystem system, Config config)
    {
        var settings = new JournalConfig(config.WithFallback(SqlPersistence.DefaultJournalConfiguration));
        settings = OptionsOf(system, settings.PluginId) is { } options ? settings.WithDataOptions(options) : settings;
        using AkkaDataConnection connection = new AkkaPersistenceDataConnectionFactory(settings).GetConnection();
        List<string> ids = [.. connection.GetTable<JournalRow>().Where(row => row.Deleted).Select(row => row.PersistenceId).Distinct()];
        return settings.DaoConfig.SqlCommonCompatibilityMode ? [.. ids, .. connection.GetTable<JournalMetaData>().Select(row => row.PersistenceId).Distinct()] : ids;
    }

    private static List<string> InSqlSnapshots(ActorSystem system, Config config)
    {
        var settings = new SnapshotConfig(config.WithFallback(SqlPersistence.DefaultSnapshotConfiguration));
        settings = OptionsOf(system, settings.PluginId) is { } options ? settings.WithDataOptions(options) : settings;
        using AkkaDataConnection connection = new AkkaPersistenceDataConnectionFactory(settings).GetConnection();
        IQueryable<string> ids = connection.UseDateTime
            ? connection.GetTable<DateTimeSnapshotRow>().Select(row => row.PersistenceId)
            : connection.GetTable<LongSnapshotRow>().Select(row => row.PersistenceId);
        return [.. ids.Distinct()];
    }

    private static DataOptions? OptionsOf(ActorSystem system, string? pluginId) =>
        pluginId is not null && system.Settings.Setup.Get<MultiDataOptionsSetup>() is { HasValue: true } setup && setup.Value.TryGetDataOptionsFor(pluginId, out DataOptions? options)
            ? options
            : null;
}
