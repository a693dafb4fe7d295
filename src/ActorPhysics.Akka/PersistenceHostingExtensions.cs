using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Plugins;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence.Hosting;
using static ActorPhysics.Nodes.Configuration.Hocon.HoconTree;

namespace ActorPhysics.Akka;

/// <summary>The common settings of the Akka.Persistence plugins. One that is not set leaves the HOCON setting in force.</summary>
public sealed class ActorPhysicsPersistenceOptions
{
    /// <summary>The client addresses (<c>host:port</c>) of a cluster of either host. Empty to use the node of this actor system.</summary>
    public IList<string> ContactPoints { get; set; } = [];

    /// <summary>The node to start in this actor system. By default that of <c>WithActorPhysics</c>; without that call and without contact points, a single node.</summary>
    public ActorPhysicsOptions? Node { get; set; }

    /// <summary>The space of the events and snapshots. <c>akka-persistence</c> by default.</summary>
    public string? Space { get; set; }

    /// <summary>The shards of a space that has to be created. One by default.</summary>
    public int? Shards { get; set; }

    /// <summary>The replicas of each of those shards. By default three, or fewer in a smaller cluster.</summary>
    public int? Replicas { get; set; }

    /// <summary>False leaves the system's default journal and snapshot store as they are.</summary>
    public bool IsDefaultPlugin { get; set; } = true;

    /// <summary>Whether queries give and take <c>Sequence</c> offsets instead of a <see cref="VectorOffset"/>. They fail while the space has several shards.</summary>
    public bool? SequenceOffsets { get; set; }

    /// <summary>Adds event adapters and health checks to the journal.</summary>
    public Action<AkkaPersistenceJournalBuilder>? JournalBuilder { get; set; }

    /// <summary>Adds health checks to the snapshot store.</summary>
    public Action<AkkaPersistenceSnapshotBuilder>? SnapshotBuilder { get; set; }
}

/// <summary>The Akka.Persistence plugins for Akka.Hosting.</summary>
public static class PersistenceHostingExtensions
{
    /// <summary>
    /// Keeps the events and snapshots of persistent actors in ActorPhysics, and adds the health check <c>actorphysics.plugin-connections</c>, which is at
    /// worst degraded. Call it after any calls that configure remoting or clustering.
    /// </summary>
    /// <exception cref="PhysicsConfigurationException">The options contradict each other. Other mistakes fail the start of the host.</exception>
    public static AkkaConfigurationBuilder WithActorPhysicsPersistence(this AkkaConfigurationBuilder builder, Action<ActorPhysicsPersistenceOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var options = new ActorPhysicsPersistenceOptions();
        configure?.Invoke(options);
        const string Journal = ActorPhysicsPersistence.JournalId;
        var journal = new ActorPhysicsJournalOptions(options.IsDefaultPlugin)
        {
            ContactPoints = options.ContactPoints,
            Space = options.Space,
            Shards = options.Shards,
            Replicas = options.Replicas,
            SequenceOffsets = options.SequenceOffsets,
        };
        RunBuilders(builder, options, journal);
        string?[] settings =
        [
            .. PluginHocon.SettingsOf(journal),
            options.IsDefaultPlugin ? $"akka.persistence {{ journal.plugin = {Quote(Journal)}, snapshot-store.plugin = {Quote(ActorPhysicsPersistence.SnapshotStoreId)} }}" : null,
        ];
        foreach (string setting in settings.OfType<string>())
        {
            builder.AddHocon(setting, HoconAddMode.Prepend);
        }

        Config config = builder.Configuration.GetOrElse(Config.Empty).WithFallback(ActorPhysicsPersistence.DefaultConfiguration());
        if (options.Node is not null || config.GetStringList($"{Journal}.contact-points").Count == 0)
        {
            UseNode(builder, options.Node, config);
        }

        return ConnectionHealthCheck.AddTo(builder).WithExtension<ActorPhysicsPersistence>();
    }

    /// <summary>As Akka's method of this name. It also adds the health check <c>actorphysics.plugin-connections</c>, and connects when the host starts.</summary>
    public static AkkaConfigurationBuilder WithJournal(
        this AkkaConfigurationBuilder builder, ActorPhysicsJournalOptions journalOptions, Action<AkkaPersistenceJournalBuilder>? configureBuilder = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(journalOptions);
        string id = journalOptions.PluginId;
        AkkaPersistenceHostingExtensions.WithJournal(builder, journalOptions, configureBuilder);
        return ConnectionHealthCheck.AddTo(builder).AddStartup((system, _) => ActorPhysicsPersistence.Get(system).Of(id));
    }

    /// <inheritdoc cref="WithJournal"/>
    public static AkkaConfigurationBuilder WithJournalAndSnapshot(
        this AkkaConfigurationBuilder builder,
        ActorPhysicsJournalOptions journalOptions,
        SnapshotOptions snapshotOptions,
        Action<AkkaPersistenceJournalBuilder>? configureJournal = null,
        Action<AkkaPersistenceSnapshotBuilder>? configureSnapshot = null) => builder.WithJournal(journalOptions, configureJournal).WithSnapshot(snapshotOptions, configureSnapshot);

    private static void RunBuilders(AkkaConfigurationBuilder builder, ActorPhysicsPersistenceOptions options, ActorPhysicsJournalOptions journal)
    {
        // Akka's options overwrite a plugin's serializer even if they name none.
        Config config = builder.Configuration.GetOrElse(Config.Empty);
        if (options.JournalBuilder is not null)
        {
            journal.Serializer = config.GetString($"{journal.PluginId}.serializer");
            AkkaPersistenceHostingExtensions.WithJournal(builder, journal, options.JournalBuilder);
        }

        if (options.SnapshotBuilder is not null)
        {
            string? serializer = config.GetString($"{ActorPhysicsPersistence.SnapshotStoreId}.serializer");
            builder.WithSnapshot(new ActorPhysicsSnapshotOptions(options.IsDefaultPlugin) { Serializer = serializer }, options.SnapshotBuilder);
        }
    }

    private static void UseNode(AkkaConfigurationBuilder builder, ActorPhysicsOptions? given, Config config)
    {
        bool addsNode = given is not null || !builder.Setups.OfType<PhysicsSetup>().Any();

        // A node that nothing describes leaves no setting that another could contradict: it gets its config group only when it starts.
        bool isDefault = addsNode && given is null && !NodeDefaults.NamesNodes(config);
        if (addsNode)
        {
            ActorPhysicsOptions options = given ?? new ActorPhysicsOptions();
            options.NeedsConfigGroup = !isDefault && !config.HasPath("actorphysics.groups");
            builder.WithActorPhysics(options);
        }

        if (builder.Setups.OfType<HostedNode>().FirstOrDefault() is { } node)
        {
            node.KeepsJournal = true;
            node.IsDefault |= isDefault;
        }
    }
}
