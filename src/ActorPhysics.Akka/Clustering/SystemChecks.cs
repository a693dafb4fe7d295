using ActorPhysics.Akka.Configuration;
using ActorPhysics.Hosting.Configuration;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using ClusterSettings = Akka.Cluster.ClusterSettings;

namespace ActorPhysics.Akka.Clustering;

/// <summary>Compares the node's settings with the actor system that it runs in.</summary>
internal static class SystemChecks
{
    private const string Tcp = "akka.remote.dot-netty.tcp";
    private const string Resolver = "akka.cluster.split-brain-resolver";

    /// <summary>Logs a warning for each risk.</summary>
    /// <exception cref="PhysicsConfigurationException">The node cannot work in this system.</exception>
    public static void Run(ExtendedActorSystem system, PhysicsSettings settings)
    {
        Config config = system.Settings.Config;
        Address self = system.Provider.DefaultAddress;
        if (self.HasLocalScope && (settings.Options.Cluster.Discovery is not null || settings.Groups.Any(group => group.Members.Any(member => member != settings.Node))))
        {
            throw new PhysicsConfigurationException("the settings name other nodes, and this actor system has no remoting: set akka.actor.provider = cluster");
        }

        if (settings is { HasDirectLink: true, Options.Node.ClientAddress: null })
        {
            throw new PhysicsConfigurationException("actorphysics.node.direct-link (DirectLink) needs node.client-address (ClientAddress), whose port it uses");
        }

        if (config.GetString("actorphysics.dispatcher.dedicated-thread-pool.thread-count") != "1")
        {
            throw new PhysicsConfigurationException("actorphysics.dispatcher must have thread-count = 1: a node's actors share state without locks. For more threads, set node.loops");
        }

        // The role tells the other members how this one counts. If that is false, both sides of a partition can survive.
        if (system.Settings.HasCluster && Cluster.Get(system).Settings is var cluster
            && cluster.Roles.Contains(ReplicaAwareDowning.ProviderRole) && cluster.DowningProviderType != typeof(ReplicaAwareDowning))
        {
            throw new PhysicsConfigurationException("a split-brain resolver was configured after WithActorPhysics: configure clustering first");
        }

        PluginChecks.CheckNotCircular(config, settings.Journal, "journal");
        PluginChecks.CheckNotCircular(config, settings.SnapshotStore, "snapshot-store");
        PluginChecks.CheckClass(config, settings.Journal);
        PluginChecks.CheckClass(config, settings.SnapshotStore);
        if (!self.HasLocalScope)
        {
            CheckTransport(config, system.Settings.Setup.Get<DotNettySslSetup>().GetOrElse(null!));
        }

        string?[] warnings =
        [
            self.HasLocalScope || settings.Nodes.Length == 1 || $"{self.Host}:{self.Port}" == settings.Options.OwnNode.Address.ToString() ? null
                : $"actorphysics.cluster.nodes has this node at {settings.Options.OwnNode.Address}, but the actor system is at {self}: other nodes will ignore it",
            system.Settings.HasCluster ? DowningRisk(config, Cluster.Get(system).Settings, settings) : null,
            settings is { Nodes.Length: 1, Options.Cluster.Discovery: null } && system.Settings.HasCluster && Cluster.Get(system).Settings.SeedNodes.Any(seed => seed != self)
                ? "This system joins an Akka cluster, but actorphysics.cluster.nodes lists no other node: its groups are its own and are not replicated" : null,
        ];
        foreach (string warning in warnings.OfType<string>())
        {
            system.Log.Warning("{0}", warning);
        }
    }

    /// <summary>A node can be given a causal replica at any time, so this is not part of <see cref="Run"/>.</summary>
    public static void WarnIfDowningEndsCausalReplica(ActorSystem system, string space)
    {
        if (system.Settings.HasCluster && Cluster.Get(system).Settings.DowningProviderType != typeof(NoDowning))
        {
            system.Log.Warning(
                "This node hosts a replica of causal space '{0}', but Akka.Cluster's split-brain resolver shuts down a node that stays cut off, "
                    + "at the latest when the partition heals. To keep serving, set "
                    + "akka.cluster.downing-provider-class = \"Akka.Cluster.NoDowning, Akka.Cluster\" on all members; singletons and shards then no longer fail over "
                    + "by themselves (docs/engine/causal-spaces.md)",
                space);
        }
    }

    /// <summary>Call it only for a system with remoting.</summary>
    /// <exception cref="PhysicsConfigurationException">
    /// The port is unprotected, and the settings do not accept that.
    /// </exception>
    public static void CheckTransport(Config config, DotNettySslSetup? tls)
    {
        bool needsTls = PhysicsSettings.Parse(
            "node.needs-remote-tls", key => config.GetBoolean($"{PhysicsSettings.SectionName}.{key}", @default: true));
        if (needsTls && TransportRisk(config, tls) is { } risk)
        {
            throw new PhysicsConfigurationException(
                $"{risk}, with the options Tls and Tls.CoversRemoting. If only the nodes can reach the port, "
                + "set Physics__NeedsRemoteTls=false, or in HOCON actorphysics.node.needs-remote-tls = off.");
        }
    }

    internal static string? TransportRisk(Config config, DotNettySslSetup? tls)
    {
        string host = config.GetString($"{Tcp}.hostname") is { Length: > 0 } given ? given : "0.0.0.0";
        bool checksPeers = tls is null
            ? config.GetBoolean($"{Tcp}.ssl.require-mutual-authentication", true) && !config.GetBoolean($"{Tcp}.ssl.suppress-validation")
            : tls.RequireMutualAuthentication && (tls.CustomValidator is not null || !tls.SuppressValidation);
        string? weakness = !config.GetBoolean($"{Tcp}.enable-ssl") ? "in plain text" : checksPeers ? null : "without checking certificates";
        return weakness is null || new HostPort(host, 0).IsLoopback
            ? null
            : $"Akka.Remote listens on {host} {weakness}: whoever reaches the port can read and change all data, and vote as a node. "
                + "Use mutual TLS (docs/operations/security.md)";
    }

    private static string? DowningRisk(Config config, ClusterSettings cluster, PhysicsSettings settings)
    {
        bool isFounder = settings.Groups.Any(group => group.Members.Contains(settings.Node));
        if (cluster.DowningProviderType == typeof(ReplicaAwareDowning) && cluster.Roles.Contains(ReplicaAwareDowning.ProviderRole) && SystemDefaults.CountsAllMembers(config))
        {
            return isFounder || !settings.TakesReplicas || settings.ConfigGroup != default
                ? null
                : "This node founds no group, but the split-brain resolver counts it as a voter. If it is only a client, set actorphysics.node.takes-replicas = off";
        }

        string strategy = config.GetString($"{Resolver}.active-strategy");
        bool countsVoters = strategy is "keep-majority" or "static-quorum" or "lease-majority"
            && config.GetString($"{Resolver}.{strategy}.role") is { Length: > 0 } role && cluster.Roles.Contains(role) == (isFounder || settings.TakesReplicas);
        return countsVoters || cluster.DowningProviderType == typeof(NoDowning)
            ? null
            : $"This system's split-brain resolver ({strategy}) can down healthy voters when members without replicas fail. Configure no resolver and call "
                + $"WithActorPhysics after the configuration, or use keep-majority and set {ReplicaAwareDowning.RoleKey} to a role that exactly the members with replicas have";
    }
}
