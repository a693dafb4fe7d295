using Akka.Actor;
using Akka.Cluster;
using Akka.Remote;
using Akka.Remote.Transport;
using static ActorPhysics.Akka.Tests.Configuration.HostedNodes;

namespace ActorPhysics.Akka.Tests.Clustering;

internal static class AkkaClusters
{
    /// <summary>Gossips quickly, but is as slow to suspect a member as a busy machine needs.</summary>
    public const string Brisk = """
        akka.loglevel = OFF
        akka.cluster {
          gossip-interval = 200 ms
          leader-actions-interval = 200 ms
          unreachable-nodes-reaper-interval = 200 ms
          retry-unsuccessful-join-after = 2 s
          failure-detector { heartbeat-interval = 500 ms, acceptable-heartbeat-pause = 5 s }
        }
        """;

    /// <summary>Waits until these systems, and no others, are up in one cluster and watch each other.</summary>
    public static Task UntilOneClusterAsync(params ActorSystem[] systems) => UntilAsync(() => systems.Select(Cluster.Get).All(cluster =>
        cluster.State.Members.All(member => member.Status == MemberStatus.Up && (member.Address == cluster.SelfAddress || cluster.FailureDetector.IsMonitoring(member.Address)))
        && cluster.State.Members.Select(member => member.UniqueAddress).ToHashSet().SetEquals(systems.Select(system => Cluster.Get(system).SelfUniqueAddress))));

    /// <summary>Drops the messages between two systems.</summary>
    public static async Task CutAsync(ActorSystem one, ActorSystem other)
    {
        foreach ((ActorSystem from, ActorSystem to) in new[] { (one, other), (other, one) })
        {
            RemoteTransport transport = ((IRemoteActorRefProvider)((ExtendedActorSystem)from).Provider).Transport;
            Assert.True(await transport.ManagementCommand(new SetThrottle(Cluster.Get(to).SelfAddress, ThrottleTransportAdapter.Direction.Both, Blackhole.Instance)));
        }
    }
}
