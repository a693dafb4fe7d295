using Akka.Actor;
using Akka.Cluster;
using Akka.Hosting;
using Akka.Remote.Transport;

namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>For an application that turns on Akka.Remote or Akka.Cluster itself: its system opens no port, and is a cluster of its own.</summary>
internal static class InMemoryRemoting
{
    public static void Configure(AkkaConfigurationBuilder builder) => builder.AddHocon(
        $$"""
        akka.remote {
          enabled-transports = ["akka.remote.in-memory"]
          in-memory {
            transport-class = "{{typeof(TestTransport).AssemblyQualifiedName}}"
            applied-adapters = []
            registry-key = "{{Guid.NewGuid():n}}"
            scheme-identifier = test
            local-address = "test://in-memory@127.0.0.1:4053"
            maximum-payload-bytes = 4 MiB
          }
        }
        akka.cluster { seed-nodes = [], min-nr-of-members = 1 }
        """,
        HoconAddMode.Prepend);

    public static void JoinItself(ActorSystem system)
    {
        if (system.Settings.HasCluster)
        {
            Cluster cluster = Cluster.Get(system);
            cluster.Join(cluster.SelfAddress);
        }
    }
}
