using ActorPhysics.Akka.Configuration;
using Akka.Actor;
using Akka.Configuration;

namespace ActorPhysics.Akka.Plugins;

/// <summary>What the persistence plugins add to the defaults of an actor system that has a node.</summary>
internal static class NodeDefaults
{
    private const string Journals = "akka.persistence.journal";
    private const string FrameSize = "akka.remote.dot-netty.tcp.maximum-frame-size";

    /// <summary>The plugins' own defaults and, for a node that exists only for them, a config group.</summary>
    public static Config For(Settings system)
    {
        Config defaults = ActorPhysicsPersistence.DefaultConfiguration();
        if (Sets(system.Config, "groups", "config.group") || FoundersOf(system) is not { } founders)
        {
            return defaults;
        }

        // The frame size bounds commands even without remoting. A system with remoting has read it already.
        return defaults.WithFallback($$"""
            actorphysics.groups = [ { id = {{TypedOptions.ConfigGroup}}, name = config, machine = config, members = [{{string.Join(", ", Enumerable.Range(1, founders))}}] } ]
            actorphysics.config.group = {{TypedOptions.ConfigGroup}}
            {{(system.Config.HasPath(FrameSize) ? "" : $"{FrameSize} = 4 MiB")}}
            """);
    }

    /// <summary>Whether the configuration names other nodes, or a way to find them.</summary>
    public static bool NamesNodes(Config config) => Sets(config, "cluster.nodes", "cluster.discovery");

    /// <summary>Whether the application has asked for a node, which may not have started yet.</summary>
    public static bool HasNode(ActorSystem system) => system.Settings.Setup.Get<PhysicsSetup>().HasValue || Sets(system.Settings.Config, "groups", "config.group");

    /// <summary>Asking for the node would otherwise start one that nobody wants.</summary>
    public static bool MayUseNode(ActorSystem system, StreamJournalSettings journal) =>
        HasNode(system) || (journal.StartsNode && IsDefaultJournal(system.Settings.Config));

    /// <summary>Null if the plugins need no config group, or nothing says who founds it. The founders of a cluster are never guessed.</summary>
    private static int? FoundersOf(Settings system)
    {
        Config config = system.Config;
        if (system.Setup.Get<HostedNode>() is { HasValue: true, Value: { Options: var options } node }
            && ((node.KeepsJournal && (node.IsDefault || IsLocal(config, ActorPhysicsPersistence.JournalId))) || TypedJournals(config).Any(id => IsLocal(config, id))))
        {
            return options.Founders is null && options.Nodes.Count == 0 && NamesNodes(config) ? null : TypedOptions.FoundersOf(options);
        }

        return IsDefaultJournal(config) && !NamesNodes(config) && !Sets(config, "node.id") ? 1 : null;
    }

    private static bool IsDefaultJournal(Config config) => config.GetString($"{Journals}.plugin") == ActorPhysicsPersistence.JournalId;

    private static bool IsLocal(Config config, string journalId) => config.GetStringList($"{journalId}.contact-points").Count == 0;

    /// <summary>The ids of the journals that <see cref="ActorPhysicsJournalOptions"/> describe.</summary>
    private static IEnumerable<string> TypedJournals(Config config) => (config.GetConfig(Journals)?.AsEnumerable() ?? [])
        .Where(entry => entry.Value.IsObject()).Select(entry => $"{Journals}.{entry.Key}").Where(id => config.GetString($"{id}.starts-node") is "off" or "false" or "no");

    private static bool Sets(Config config, params string[] keys) => keys.Any(key => config.HasPath($"actorphysics.{key}"));
}
