using ActorPhysics.Akka.Plugins;
using Akka.Actor;
using Akka.Configuration;

namespace ActorPhysics.Akka;

/// <summary>The Akka.Persistence plugins. List this type in <c>akka.extensions</c> to load their defaults and to connect when the system starts.</summary>
public sealed class ActorPhysicsPersistence : ExtensionIdProvider<PluginConnections>
{
    public const string JournalId = "akka.persistence.journal.actorphysics";
    public const string SnapshotStoreId = "akka.persistence.snapshot-store.actorphysics";
    public const string ReadJournalId = "akka.persistence.query.journal.actorphysics";

    /// <summary>The <c>JournalPluginId</c> of an actor that recovers an id only to look at it. It fences no writer, and can change neither events nor snapshots.</summary>
    public const string ReadOnlyJournalId = "akka.persistence.journal.actorphysics-read-only";

    /// <summary>The defaults of the plugins. They do not make them the system's default plugins.</summary>
    public static Config DefaultConfiguration() => ConfigurationFactory.FromResource("akka-persistence.conf", typeof(ActorPhysicsPersistence).Assembly);

    public static new PluginConnections Get(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return system.WithExtension<PluginConnections, ActorPhysicsPersistence>();
    }

    public override PluginConnections CreateExtension(ExtendedActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return new PluginConnections(system);
    }
}
