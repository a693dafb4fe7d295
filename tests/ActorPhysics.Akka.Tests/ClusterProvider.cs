namespace ActorPhysics.Akka.Tests;

/// <summary>Every spec runs with the provider that users have, also one that needs a single system only.</summary>
internal static class ClusterProvider
{
    public const string Settings = """
        akka {
          loglevel = ERROR
          actor.provider = cluster
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
          coordinated-shutdown.run-by-actor-system-terminate = off
        }

        """;
}
