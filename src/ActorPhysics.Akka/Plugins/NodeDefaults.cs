using ActorPhysics.Akka.Configuration;
using Akka.Configuration;

namespace ActorPhysics.Akka.Plugins;

/// <summary>What the persistence plugins add to the defaults of an actor system that has a node.</summary>
internal static class NodeDefaults
{
    private const string FrameSize = "akka.remote.dot-netty.tcp.maximum-frame-size";
    private static readonly string[] TopologyKeys = ["groups", "config.group", "cluster.nodes", "cluster.discovery", "node.id"];

    /// <summary>The plugins' own defaults and, for a single node that exists only for them, a config group. The founders of a cluster are never guessed.</summary>
    public static Config For(Config system)
    {
        Config defaults = ActorPhysicsPersistence.DefaultConfiguration();
        bool isChosen = system.GetString("akka.persistence.journal.plugin") == ActorPhysicsPersistence.JournalId;
        if (!isChosen || TopologyKeys.Any(key => system.HasPath($"actorphysics.{key}")))
        {
            return defaults;
        }

        // The frame size bounds commands even without remoting. A system with remoting has read it already.
        return defaults.WithFallback($$"""
            actorphysics.groups = [ { id = {{TypedOptions.ConfigGroup}}, name = config, machine = config, members = [1] } ]
            actorphysics.config.group = {{TypedOptions.ConfigGroup}}
            {{(system.HasPath(FrameSize) ? "" : $"{FrameSize} = 4 MiB")}}
            """);
    }
}
