using ActorPhysics.Akka.Configuration;
using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Configuration.Binding;
using Akka.Configuration;

namespace ActorPhysics.Akka.Plugins;

/// <summary>A journal's section of the configuration, as akka-persistence.conf explains it.</summary>
/// <param name="Client">Null for the node of this actor system.</param>
internal sealed record StreamJournalSettings(string Id, ClientOptions? Client, SpaceSettings Space,
    TimeSpan RequestTimeout, TimeSpan StartTimeout, TimeSpan StopTimeout)
{
    // Akka.Persistence and its hosting package read these from any journal's section, besides those of journal-plugin-fallback.
    private static readonly string[] AkkaKeys = ["event-adapters", "event-adapter-bindings", "max-concurrent-recoveries", "auto-initialize", "plugin-id"];

    /// <summary>Whether the space may be created in memory if the nodes have no store on disk.</summary>
    public bool FallsBackToMemory { get; private init; }

    /// <summary>Whether a system without contact points and without a node may get a single node.</summary>
    public bool StartsNode { get; private init; }

    /// <exception cref="PhysicsConfigurationException">A setting is unknown or has a wrong value.</exception>
    public static StreamJournalSettings Read(Config system, string id)
    {
        Config defaults = ActorPhysicsPersistence.DefaultConfiguration().GetConfig(ActorPhysicsPersistence.JournalId);
        Config own = system.HasPath(id) ? system.GetConfig(id).WithFallback(defaults) : throw new PhysicsConfigurationException($"there is no journal plugin {id}");

        // A misspelled contact-points would otherwise start an empty local node.
        string[] known = [.. KeysOf(defaults), .. KeysOf(global::Akka.Persistence.Persistence.DefaultConfig().GetConfig("akka.persistence.journal-plugin-fallback")), .. AkkaKeys];
        if (KeysOf(own).Except(known).FirstOrDefault() is { } unknown)
        {
            throw new PhysicsConfigurationException($"{id}.{unknown} is not a setting{Spelling.Hint(unknown, known)}");
        }

        var section = new ClientSection(id, own);
        int Number(string key, int least) => section.Get(key, _ => own.GetInt(key) is var value && value >= least ? value : throw new FormatException($"must be at least {least}"));
        TimeSpan Duration(string key) => section.Get(key, _ => own.GetTimeSpan(key) is { Ticks: > 0, TotalDays: <= 1 } value ? value : throw new FormatException("must be above zero and at most a day"));

        var space = new SpaceSettings
        {
            Name = section.Get("space", key => section.Text(key) ?? throw new FormatException("must not be empty")),
            Specification = "stream",
            InitialShards = Number("shards", 1),
            Replicas = Number("replicas", 0),
            Storage = section.Get("storage", key => own.GetString(key) switch
            {
                "auto" or "disk" => StateStorage.Disk,
                "memory" => StateStorage.Memory,
                _ => throw new FormatException("must be auto, disk or memory"),
            }),
        };
        return new StreamJournalSettings(id, section.ReadClient("akka-persistence"), space,
            Duration("request-timeout"), Duration("start-timeout"), Duration("stop-timeout"))
        {
            FallsBackToMemory = own.GetString("storage") == "auto",
            StartsNode = section.Get("starts-node", key => own.GetString(key) switch
            {
                "on" or "true" or "yes" => true,
                "off" or "false" or "no" => false,
                _ => throw new FormatException("must be on or off"),
            }),
        };
    }

    private static IEnumerable<string> KeysOf(Config section) => section.AsEnumerable().Select(entry => entry.Key);
}
