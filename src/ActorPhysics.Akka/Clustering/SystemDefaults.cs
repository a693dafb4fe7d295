using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Remoting;
using ActorPhysics.Nodes.Configuration.Hocon;
using Akka.Configuration;

namespace ActorPhysics.Akka.Clustering;

/// <summary>The settings of Akka itself that suit consensus. Akka reads them while the system is created, so they cannot come from our reference file.</summary>
internal static class SystemDefaults
{
    private const string ProviderKey = "akka.cluster.downing-provider-class";
    private const string StrategyKey = "akka.cluster.split-brain-resolver.active-strategy";

    private const string Remoting = """
        akka.remote {
          retry-gate-closed-for = 100 ms        # a restarted node is heard at once
          dot-netty.tcp.batching.enabled = off  # batching delays each message of a write by up to 40 ms

          # A silent association is replaced after 7 s instead of waiting in TCP's backoff. A peer with Akka's defaults sends a heartbeat every 4 s.
          transport-failure-detector.heartbeat-interval = 1 s
          transport-failure-detector.acceptable-heartbeat-pause = 6 s
          dot-netty.tcp.connection-timeout = 5 s  # a longer attempt would wait in the backoff of its SYNs
        }

        # For akka.remote.use-dispatcher. A message passes several of Akka.Remote's actors, and on one thread they do not wake each other.
        # It is no default, because an application's own remote messages may need more than a core.
        actorphysics-remoting {
          type = Dispatcher
          executor = "ActorPhysics.Akka.Loops.BlockingExecutorConfigurator, ActorPhysics.Akka"
          dedicated-thread-pool.thread-count = 1
        }
        """;

    // By default Akka runs all of these on the thread pool. See docs/design/thread-pool.md.
    private static readonly string Threads = FormattableString.Invariant($$"""
        akka.scheduler.implementation = "ActorPhysics.Akka.Loops.ThreadScheduler, ActorPhysics.Akka"
        akka.cluster.use-dispatcher = actorphysics-heartbeats
        actorphysics-heartbeats {
          type = Dispatcher
          executor = "ActorPhysics.Akka.Loops.BlockingExecutorConfigurator, ActorPhysics.Akka"
          dedicated-thread-pool.thread-count = 2
        }
        actorphysics-parallel-remoting {
          type = Dispatcher
          executor = "ActorPhysics.Akka.Loops.BlockingExecutorConfigurator, ActorPhysics.Akka"
          dedicated-thread-pool.thread-count = {{Math.Clamp(Environment.ProcessorCount, 2, 16)}}
        }
        """);

    /// <summary>Whatever the application has set stays; only its lists of roles, shutdown phases and transport adapters are extended.</summary>
    public static Config AddTo(Config application)
    {
        Config withPhases = FinalSnapshotPhase.AddTo(CallDrainPhase.AddTo(application.WithFallback(Remoting).WithFallback(Threads)));
        Config config = TransportGuard.AddTo(withPhases);
        if (!config.HasPath("akka.remote.default-remote-dispatcher"))
        {
            config = config.WithFallback("akka.remote.use-dispatcher = actorphysics-parallel-remoting");
        }

        // A singleton may load its lease before the node has added the reference file.
        config = config.WithFallback(PhysicsSettings.Reference.GetConfig("akka.coordination").Root.AtKey("coordination").Root.AtKey("akka"));
        List<string> roles = [.. config.GetStringList("akka.cluster.roles")];
        if (MayHoldReplicas(config))
        {
            roles.Add(ReplicaAwareDowning.ReplicaRole);
        }

        if (!config.HasPath(ProviderKey) && !config.HasPath(StrategyKey) && !config.HasPath("akka.cluster.auto-down-unreachable-after") && CountsAllMembers(config))
        {
            roles.Add(ReplicaAwareDowning.ProviderRole);
            config = config.WithFallback($"{ProviderKey} = \"{typeof(ReplicaAwareDowning).AssemblyQualifiedName}\"");
        }

        return WithRoles(config, roles);
    }

    /// <summary>Prepares a result of <see cref="AddTo"/>, which the application may have changed since, for the settings of another node.</summary>
    public static Config ResetRoles(Config config)
    {
        IEnumerable<string> roles = config.GetStringList("akka.cluster.roles").Except([ReplicaAwareDowning.ReplicaRole, ReplicaAwareDowning.ProviderRole], StringComparer.Ordinal);
        return WithRoles(config, config.GetString(ProviderKey) == typeof(ReplicaAwareDowning).AssemblyQualifiedName ? roles.Append(ReplicaAwareDowning.ProviderRole) : roles);
    }

    /// <summary>Whether the resolver's strategy is Akka's default.</summary>
    public static bool CountsAllMembers(Config config) =>
        config.GetString(StrategyKey, "keep-majority") == "keep-majority" && string.IsNullOrEmpty(config.GetString(ReplicaAwareDowning.RoleKey));

    private static Config WithRoles(Config config, IEnumerable<string> roles) =>
        $"akka.cluster.roles = [{string.Join(", ", roles.Distinct(StringComparer.Ordinal).Select(HoconTree.Quote))}]" + config;

    // The settings are not validated yet, and this must not throw.
    private static bool MayHoldReplicas(Config config) =>
        config.GetString("actorphysics.node.takes-replicas") is not ("off" or "false" or "no")
        || (config.GetValue("actorphysics.groups")?.GetArray() ?? [])
            .Any(group => group.ToConfig().GetStringList("members").Contains(config.GetString("actorphysics.node.id", "1")));
}
