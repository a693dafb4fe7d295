using System.Collections.Concurrent;
using ActorPhysics.Akka.Clustering;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Akka.TestKit.Xunit2;
using static ActorPhysics.Akka.Tests.Configuration.HostedNodes;

namespace ActorPhysics.Akka.Tests.Configuration;

public sealed class DowningSpecs
{
    private const string Client = "actorphysics.node.takes-replicas = off";
    private const string OwnResolver = "akka.cluster.downing-provider-class = \"Akka.Cluster.SBR.SplitBrainResolverProvider, Akka.Cluster\"";

    private const string Common = """
        actorphysics.config.group = 1
        actorphysics.groups = [ { id = 1, machine = config, members = [1] } ]
        akka {
          actor.provider = cluster
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
          coordinated-shutdown.run-by-actor-system-terminate = off
          cluster {
            roles = [shop]
            gossip-interval = 100 ms
            leader-actions-interval = 100 ms
            unreachable-nodes-reaper-interval = 100 ms
            failure-detector.heartbeat-interval = 200 ms
            split-brain-resolver.stable-after = 2 s
          }
        }
        """;

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_voter_outlives_a_majority_of_clients_unless_they_would_count_otherwise() =>
        Assert.Equal((bool[])[true, false], await Task.WhenAll(VoterSurvivesAsync(Client), VoterSurvivesAsync($"{Client}\n{OwnResolver}")));

    [Theory]
    [InlineData("", 0)]
    [InlineData(OwnResolver, 1)]
    [InlineData("akka.cluster.split-brain-resolver.active-strategy = keep-oldest", 1)]
    [InlineData("akka.cluster.split-brain-resolver.active-strategy = keep-majority", 1)]
    [InlineData(ReplicaAwareDowning.RoleKey + " = web", 1)]
    [InlineData(ReplicaAwareDowning.RoleKey + " = shop", 0)]
    public async Task A_resolver_that_can_down_healthy_voters_gets_a_warning(string settings, int warnings)
    {
        var system = (ExtendedActorSystem)Create($"{settings}\nakka.loglevel = WARNING");
        using var kit = new TestKit(system);
        system.EventStream.Subscribe(kit.TestActor, typeof(Warning));

        system.Settings.InjectTopLevelFallback(PhysicsSettings.Reference);
        SystemChecks.Run(system, PhysicsSettings.Read(system.Settings.Config));

        kit.TestActor.Tell("end");
        int found = 0;
        while (await kit.ExpectMsgAsync<object>(Patience) is Warning warning)
        {
            found += warning.ToString().Contains("can down healthy voters", StringComparison.Ordinal) ? 1 : 0;
        }

        Assert.Equal(warnings, found);
    }

    private static async Task<bool> VoterSurvivesAsync(string clients)
    {
        ActorSystem[] systems = [.. ((string[])["", $"actorphysics.node.id = 2\n{clients}", $"actorphysics.node.id = 3\n{clients}"]).Select(settings => Create($"{settings}\n{SwitchedDetector.Setting}"))];
        try
        {
            Cluster voter = Cluster.Get(systems[0]);
            foreach (ActorSystem system in systems)
            {
                await Cluster.Get(system).JoinAsync(voter.SelfAddress).WaitAsync(Patience);
            }

            await UntilAsync(() => voter.State.Members.Count(member => member.Status == MemberStatus.Up && member.HasRole("shop")) == 3);
            Address[] others = [.. systems[1..].Select(system => Cluster.Get(system).SelfAddress)];
            await UntilAsync(() => others.All(voter.FailureDetector.IsMonitoring));
            await Task.WhenAll(systems[1..].Select(system => system.Terminate()));
            SwitchedDetector.SuspectAll(systems[0]);
            await UntilAsync(() => voter.SelfMember.Status != MemberStatus.Up || voter.State.Members.Count == 1);
            return voter.SelfMember.Status == MemberStatus.Up;
        }
        finally
        {
            await Task.WhenAll(systems.Select(system => system.Terminate()));
        }
    }

    private static ActorSystem Create(string settings) =>
        ActorSystem.Create("downing", BootstrapSetup.Create().WithConfig(ConfigurationFactory.ParseString($"akka.loglevel = OFF\n{Common}\n{settings}")).WithActorPhysics(_ => { }));

    /// <summary>
    /// Suspects all members at once, on request. Akka's own detector can notice two deaths seconds apart on a busy machine, and the resolver then decides twice.
    /// </summary>
    private sealed class SwitchedDetector : FailureDetector
    {
        private static readonly ConcurrentDictionary<EventStream, bool> Suspecting = [];
        private readonly EventStream _events;
        private volatile bool _hasHeartbeat;

        public SwitchedDetector(Config _, EventStream events) => _events = events;

        public static string Setting => $"akka.cluster.failure-detector.implementation-class = \"{typeof(SwitchedDetector).AssemblyQualifiedName}\"";

        public override bool IsAvailable => !Suspecting.ContainsKey(_events);
        public override bool IsMonitoring => _hasHeartbeat;

        public static void SuspectAll(ActorSystem observer) => Suspecting[observer.EventStream] = true;

        public override void HeartBeat() => _hasHeartbeat = true;
    }
}
