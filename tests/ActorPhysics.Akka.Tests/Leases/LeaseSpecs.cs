using System.Collections.Concurrent;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Leases;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Akka.Tests.Configuration;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.Singleton;
using Akka.Coordination;
using static ActorPhysics.Akka.Tests.Configuration.HostedNodes;

namespace ActorPhysics.Akka.Tests.Leases;

public sealed class LeaseSpecs
{
    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_singleton_runs_in_one_part_of_a_split_brain_and_moves_when_that_is_cut_off()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
            Config = $$"""
                {{PhysicsLease.ConfigPath}} { group = main, heartbeat-timeout = 3 s, heartbeat-interval = 200 ms }
                akka.cluster.singleton { use-lease = "{{PhysicsLease.ConfigPath}}", lease-retry-interval = 100 ms }
                akka.cluster.seed-nodes = []
                akka.loglevel = OFF
                """,
        });
        var running = new ConcurrentDictionary<int, PhysicsLease>();
        foreach (int node in cluster.Running)
        {
            // Three clusters of one member each: all are the oldest, and nobody is downed.
            ActorSystem system = cluster[node];
            await Cluster.Get(system).JoinAsync(Cluster.Get(system).SelfAddress, CancellationToken.None).WaitAsync(Patience);
            system.ActorOf(ClusterSingletonManager.Props(Props.Create(() => new Singleton(node, running)), PoisonPill.Instance, ClusterSingletonManagerSettings.Create(system)), "only");
        }

        (int first, long before) = await SoleHolderAsync(except: 0);
        await cluster.PartitionAsync(first);
        (_, long after) = await SoleHolderAsync(except: first);

        Assert.True(after > before, $"token {after} followed {before}");
        Assert.All(cluster.Running, node => Assert.Single(Cluster.Get(cluster[node]).State.Members));

        async Task<(int Node, long Token)> SoleHolderAsync(int except)
        {
            (int Node, long Token) holder = default;
            await UntilAsync(() => running.ToArray() is [{ Key: var node, Value.FencingToken: { } token }] && (holder = (node, token)).Node != except);
            return holder;
        }
    }

    [Fact]
    public async Task A_system_without_a_node_competes_for_the_same_leases_through_contact_points()
    {
        const string Patient = $"{PhysicsLease.ConfigPath} {{ heartbeat-timeout = 10 m, lease-operation-timeout = 1 m }}";
        await using var nodes = new HostedNodes();
        ActorSystem pod = SystemOf(await nodes.StartAsync(
            akka => akka.WithActorPhysicsLeases(new() { ContactPoints = [nodes.Addresses[0]], Group = "locks" }),
            $$"""
            {{Patient}}
            wrong { lease-class = "{{typeof(PhysicsLease).AssemblyQualifiedName}}", contact-points = ["{{nodes.Addresses[0]}}"], lease-operation-timeout = 1 m }
            """));
        var remote = (PhysicsLease)LeaseProvider.Get(pod).GetLease("job", pod.Settings.Config.GetString("akka.cluster.sharding.use-lease"), "pod");
        await Assert.ThrowsAsync<LeaseTimeoutException>(remote.Acquire);

        ActorSystem node = SystemOf(await nodes.StartAsync(new ActorPhysicsOptions { ClientAddress = nodes.Addresses[0] }.AddGroup("main").AddLeases("locks"), Patient));
        Lease local = LeaseProvider.Get(node).GetLease("job", PhysicsLease.ConfigPath, "node");
        Assert.True(await local.Acquire());
        await UntilAsync(async () => await Record.ExceptionAsync(remote.Acquire) is null);

        Assert.Equal((false, true, true, false), (await remote.Acquire(), await local.Release(), await remote.Acquire(), await local.Acquire()));
        Assert.Equal(2, remote.FencingToken);
        Assert.False(pod.HasExtension<PhysicsNode>());
        LeaseException missing = await Assert.ThrowsAnyAsync<LeaseException>(LeaseProvider.Get(pod).GetLease("job", "wrong", "pod").Acquire);
        Assert.Contains("'leases'", missing.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task After_AddLeases_a_shard_waits_for_its_lease_and_mistakes_are_named()
    {
        await using var nodes = new HostedNodes();
        ActorSystem system = SystemOf(await nodes.StartAsync(
            new ActorPhysicsOptions { Nodes = nodes.Addresses[..1] }.AddLeases(),
            $$"""
            {{PhysicsLease.ConfigPath}} { heartbeat-timeout = 10 m, lease-operation-timeout = 1 m }
            akka.cluster.sharding { lease-retry-interval = 100 ms, retry-interval = 200 ms }
            akka.loglevel = OFF
            wrong { lease-class = "{{typeof(PhysicsLease).AssemblyQualifiedName}}", group = config }
            """));
        LeaseProvider leases = LeaseProvider.Get(system);
        Lease rival = leases.GetLease("hosted-shard-carts-7", PhysicsLease.ConfigPath, "rival");
        Assert.True(await rival.Acquire());
        IActorRef region = await ClusterSharding.Get(system).StartAsync("carts", Props.Create<Cart>(), ClusterShardingSettings.Create(system), new ShardPerMessage());

        Task<long> waiting = region.Ask<long>("7", Patience);
        Assert.Equal(1, await region.Ask<long>("8", Patience));
        Assert.False(waiting.IsCompleted);
        Assert.True(await rival.Release());
        Assert.Equal(2, await waiting);
        Assert.False(await rival.Acquire());

        await new KvClient(system.GetActorPhysics().Client, new GroupId(1)).PutAsync("akka-lease/taken", "{}"u8.ToArray(), Patience);
        LeaseException foreign = await Assert.ThrowsAsync<LeaseException>(() => leases.GetLease("taken", PhysicsLease.ConfigPath, "me").Acquire());
        Assert.Contains("not a lease", foreign.Message, StringComparison.Ordinal);
        Assert.IsType<PhysicsConfigurationException>(Assert.ThrowsAny<Exception>(() => leases.GetLease("any", "wrong", "me")).GetBaseException());
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Under_lease_majority_the_record_of_a_dead_holder_does_not_down_the_majority()
    {
        // The resolver gives the lease's group half of stable-after to answer, and a busy machine needs seconds.
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
            Config = $$"""
                actorphysics { {{SteadyLeader.Settings}} }
                {{PhysicsLease.ConfigPath}} { group = main, heartbeat-timeout = 3 s, heartbeat-interval = 500 ms, lease-operation-timeout = 1 m }
                akka.cluster.split-brain-resolver { active-strategy = lease-majority, stable-after = 20 s, down-all-when-unstable = off }
                akka.cluster.split-brain-resolver.lease-majority.lease-implementation = "{{PhysicsLease.ConfigPath}}"
                {{Clustering.AkkaClusters.Brisk}}
                """,
        });
        Cluster[] healthy = [Cluster.Get(cluster[1]), Cluster.Get(cluster[2])];
        await Clustering.AkkaClusters.UntilOneClusterAsync(cluster[1], cluster[2], cluster[3]);
        var store = new KvLeaseStore(new KvClient(cluster[1].GetActorPhysics().Client, new GroupId(1)), "akka-lease/specs-akka-sbr", Patience);
        await store.CompareAndSetAsync(expected: null, new LeaseRecord("gone", Guid.NewGuid(), 1, TimeSpan.FromSeconds(1), Guid.NewGuid()), CancellationToken.None);

        await cluster.KillAsync(3);

        await UntilAsync(() => healthy.All(each => each.IsTerminated || each.State.Members.Count == 2 || each.SelfMember.Status != MemberStatus.Up));
        Assert.All(healthy, each => Assert.Equal((false, MemberStatus.Up), (each.IsTerminated, each.SelfMember.Status)));
    }

    private sealed class Singleton(int node, ConcurrentDictionary<int, PhysicsLease> running) : ReceiveActor
    {
        protected override void PreStart() => running[node] = PhysicsLease.OfSingleton(Context.System, Context.Parent);

        protected override void PostStop() => running.TryRemove(node, out _);
    }

    private sealed class Cart : UntypedActor
    {
        protected override void OnReceive(object message) => Sender.Tell(PhysicsLease.OfShard(Context.System, "carts", (string)message).FencingToken ?? 0);
    }

    private sealed class ShardPerMessage : IMessageExtractor
    {
        public string? EntityId(object message) => message as string;

        public object EntityMessage(object message) => message;

        public string? ShardId(object message) => message as string;

        public string ShardId(string entityId, object? messageHint = null) => entityId;
    }
}
