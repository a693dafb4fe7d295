using ActorPhysics.Akka.Testing;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Tools.Singleton;
using Akka.Event;
using Akka.Remote;
using static ActorPhysics.Akka.Tests.Clustering.AkkaClusters;
using static ActorPhysics.Akka.Tests.Configuration.HostedNodes;

namespace ActorPhysics.Akka.Tests.Clustering;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ResolverSpecs
{
    private const string Settings = $"{Brisk}\nakka.cluster.split-brain-resolver.stable-after = 5 s";

    [Fact]
    public async Task A_broken_link_ends_one_of_its_nodes_and_the_group_goes_on()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions { Config = Settings });
        await UntilOneClusterAsync(cluster[1], cluster[2], cluster[3]);

        await CutAsync(cluster[1], cluster[3]);

        await cluster[3].WhenTerminated.WaitAsync(Patience);
        Assert.IsType<CoordinatedShutdown.ClusterDowningReason>(CoordinatedShutdown.Get(cluster[3]).ShutdownReason);
        await UntilOneClusterAsync(cluster[1], cluster[2]);
        await new KvClient(cluster[1].GetActorPhysics().Client, new GroupId(1)).PutAsync("late", "yes"u8.ToArray(), Patience);
    }

    [Fact]
    public async Task A_node_that_a_quorum_needs_stays_at_a_broken_link_and_ends_when_it_is_cut_off()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
            Config = $"{Settings}\nactorphysics.groups = [ {{ id = 1, name = main, machine = kv, members = [2, 3] }} ]\nakka.loglevel = WARNING\nakka.stdout-loglevel = OFF\nakka.loggers = []",
        });
        await UntilOneClusterAsync(cluster[1], cluster[2], cluster[3]);
        var stays = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster[3].EventStream.Subscribe(cluster[3].ActorOf(Props.Create(() => new Listener("It stays", stays))), typeof(Warning));

        await CutAsync(cluster[1], cluster[3]);

        Assert.Same(stays.Task, await Task.WhenAny(stays.Task, cluster[3].WhenTerminated).WaitAsync(Patience));
        await new KvClient(cluster[2].GetActorPhysics().Client, new GroupId(1)).PutAsync("late", "yes"u8.ToArray(), Patience);
        Assert.All(cluster.Running, node => Assert.Equal(MemberStatus.Up, Cluster.Get(cluster[node]).SelfMember.Status));

        await CutAsync(cluster[2], cluster[3]);

        await cluster[3].WhenTerminated.WaitAsync(Patience);
        await UntilOneClusterAsync(cluster[1], cluster[2]);
    }

    [Fact]
    public async Task A_node_that_most_others_have_quarantined_does_not_wait_for_stability()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions { Config = $"{Brisk}\nakka.cluster.split-brain-resolver.stable-after = 1 h" });
        await UntilOneClusterAsync(cluster[1], cluster[2], cluster[3]);
        UniqueAddress removed = Cluster.Get(cluster[3]).SelfUniqueAddress;

        // Akka does this to a member that it downs and removes, such as one that is paused.
        Array.ForEach([1, 2], node => ((IRemoteActorRefProvider)((ExtendedActorSystem)cluster[node]).Provider).Quarantine(removed.Address, removed.Uid));

        await cluster[3].WhenTerminated.WaitAsync(Patience);
        Assert.IsType<CoordinatedShutdown.ClusterDowningReason>(CoordinatedShutdown.Get(cluster[3]).ShutdownReason);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_survivor_that_is_told_to_stay_does_so_until_it_has_a_singleton()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
            Config = $"{Settings}\nactorphysics.node.stays-in-minority = on\nakka {{ loglevel = WARNING, stdout-loglevel = OFF, loggers = [] }}",
        });
        await UntilOneClusterAsync(cluster[1], cluster[2], cluster[3]);
        var stays = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster[3].EventStream.Subscribe(cluster[3].ActorOf(Props.Create(() => new Listener("stays up", stays))), typeof(Warning));

        await CutAsync(cluster[1], cluster[3]);
        await CutAsync(cluster[2], cluster[3]);

        Assert.Same(stays.Task, await Task.WhenAny(stays.Task, cluster[3].WhenTerminated).WaitAsync(Patience));
        cluster[3].ActorOf(ClusterSingletonManager.Props(Props.Empty, PoisonPill.Instance, ClusterSingletonManagerSettings.Create(cluster[3])));
        await cluster[3].WhenTerminated.WaitAsync(Patience);
    }

    private sealed class Listener(string text, TaskCompletionSource heard) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message.ToString()!.Contains(text, StringComparison.Ordinal))
            {
                heard.TrySetResult();
            }
        }
    }
}
