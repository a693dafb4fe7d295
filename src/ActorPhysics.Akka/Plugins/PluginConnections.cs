using System.Collections.Concurrent;
using Akka.Actor;

namespace ActorPhysics.Akka.Plugins;

/// <summary>The connections of an actor system's persistence plugins, one for each journal. Get it with <see cref="ActorPhysicsPersistence.Get(ActorSystem)"/>.</summary>
public sealed class PluginConnections : IExtension
{
    private readonly ExtendedActorSystem _system;
    private readonly ConcurrentDictionary<string, Lazy<PluginConnection>> _connections = new(StringComparer.Ordinal);

    internal PluginConnections(ExtendedActorSystem system)
    {
        _system = system;
        system.Settings.InjectTopLevelFallback(ActorPhysicsPersistence.DefaultConfiguration());

        // The other nodes need this system's node for their quorum, even if no persistent actor ever starts here.
        if (system.Settings.Config.GetString("akka.persistence.journal.plugin") == ActorPhysicsPersistence.JournalId)
        {
            Of(ActorPhysicsPersistence.JournalId);
        }
    }

    /// <summary>Completes when the journal's space exists. The plugins wait for that by themselves.</summary>
    /// <exception cref="QuorumUnavailableException">The <c>start-timeout</c> has passed. Another call tries again.</exception>
    /// <exception cref="Configuration.PhysicsConfigurationException">The settings are wrong, or the space cannot be created as they say.</exception>
    public Task ReadyAsync(string journalId = ActorPhysicsPersistence.JournalId) => Of(journalId).OpenAsync();

    /// <summary>The connections of the default journal and of those that were used.</summary>
    internal IEnumerable<PluginConnection> InUse => _connections.Values.Select(connection => connection.Value);

    internal PluginConnection Of(string journalId) =>
        _connections.GetOrAdd(
            journalId, id =>
                new Lazy<PluginConnection>(() =>
                    new PluginConnection(_system, StreamJournalSettings.Read(_system.Settings.Config, id)))).Value;
}
